# The default target is the production image. Select a process with the command: web, worker or migrate.
# The target dev adds shopdev, with the simulators, for docker-compose.yml.

FROM golang:1.26-trixie AS build
WORKDIR /src
COPY go.mod go.sum ./
COPY once/go.mod once/go.sum once/
COPY once/onceriver/go.mod once/onceriver/go.sum once/onceriver/
RUN go mod download
COPY . .
RUN CGO_ENABLED=0 go build -tags nomsgpack -trimpath -ldflags="-s -w" -o /out/shop ./cmd/shop && mkdir /out/data

FROM build AS build-dev
RUN CGO_ENABLED=0 go build -tags nomsgpack -trimpath -ldflags="-s -w" -o /out/shopdev ./cmd/shopdev

# Includes CA certificates, but no shell or package manager.
FROM gcr.io/distroless/static-debian13:nonroot AS base
COPY --from=build /out/shop /usr/local/bin/shop
# Writable directory. The simulators keep their journals here.
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
WORKDIR /data
# Requests /readyz on SHOP_ADDR or SHOP_WORKER_ADDR.
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m CMD ["shop", "health"]

FROM base AS dev
COPY --from=build-dev /out/shopdev /usr/local/bin/shopdev
ENTRYPOINT ["shopdev"]
CMD ["web"]

FROM base AS production
# The exec form delivers SIGTERM to shop, which then shuts down gracefully.
ENTRYPOINT ["shop"]
CMD ["web"]
