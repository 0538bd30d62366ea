# A Job's template is immutable, so delete the previous Job before applying a new image or new settings.
apiVersion: batch/v1
kind: Job
metadata:
  name: shop-migrate
spec:
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels: {app.kubernetes.io/component: migrate}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: migrate
          image: shop
          args: [migrate]
          envFrom:
            - configMapRef: {name: shop}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: secrets, mountPath: /etc/shop, readOnly: true}
      volumes:
        - name: secrets
          secret: {secretName: shop}
