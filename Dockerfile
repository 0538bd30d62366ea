# One image for every process. Select one with the command: web, worker or migrate.

FROM golang:1.26-trixie AS build
WORKDIR /src
COPY go.mod go.sum ./
COPY once/go.mod once/go.sum once/
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -tags nomsgpack -trimpath -ldflags="-s -w" -o /out/shop ./cmd/shop && mkdir /out/data

# Includes CA certificates, but no shell or package manager.
FROM gcr.io/distroless/static-debian13:nonroot
COPY --from=build /out/shop /usr/local/bin/shop
# Writable directory for the simulators' journals.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
WORKDIR /data
# Requests /readyz on SHOP_ADDR or SHOP_WORKER_ADDR.
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m CMD ["shop", "health"]
# The exec form delivers SIGTERM to shop, which then shuts down gracefully.
ENTRYPOINT ["shop"]
CMD ["web"]
