# One image for every process. Select one with the command: web, worker or migrate.

FROM golang:1.26-trixie AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -tags nomsgpack -trimpath -ldflags="-s -w" -o /out/shop ./cmd/shop && mkdir /out/data

FROM debian:trixie-slim
# CA certificates for outbound TLS.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/shop /usr/local/bin/shop
# Writable directory for the simulators' journals.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
WORKDIR /data
# The exec form delivers SIGTERM to shop, which then shuts down gracefully.
ENTRYPOINT ["shop"]
CMD ["web"]
