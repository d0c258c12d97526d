# The images for those who build with Docker; `make image` makes the same without it.
#
#   docker build -f deploy/Dockerfile --target server -t netchecker-server:v2.4.0 .
#   docker build -f deploy/Dockerfile --target agent  -t netchecker-agent:v2.4.0 .
FROM golang:1.26 AS build
ARG VERSION=unknown
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN for c in netchecker-server netchecker-agent netcheck; do \
        CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags "-s -w -X main.version=$VERSION" -o "/out/$c" "./cmd/$c" || exit 1; \
    done
RUN go -C tools build -o /collect-licenses ./licenses && mkdir /licenses && cp LICENSE /licenses/ && \
    /collect-licenses -out /licenses/THIRD_PARTY_LICENSES.txt ./cmd/...

FROM scratch AS server
COPY --from=build /licenses /licenses
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/netchecker-server /out/netcheck /
USER 65532:65532
ENTRYPOINT ["/netchecker-server"]

FROM scratch AS agent
COPY --from=build /licenses /licenses
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/netchecker-agent /
USER 65532:65532
ENTRYPOINT ["/netchecker-agent"]
