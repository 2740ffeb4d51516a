# One replica. The base images are Microsoft's dotnet/sdk and dotnet/runtime-deps, both 11.0; docs/operations/deploy.md has the steps.
ARG SDK_IMAGE
ARG RUNTIME_IMAGE

FROM ${SDK_IMAGE} AS build
# Overrides the version that follows from the history of git.
ARG VERSION
WORKDIR /source
COPY . .
RUN deploy/build-archive dist ${VERSION:+-p:MinVerVersionOverride=$VERSION} && tar -xzf dist/paxi-*.tar.gz -C /opt

FROM ${RUNTIME_IMAGE}
COPY --from=build /opt/paxi /opt/paxi
RUN install -d -o 1654 -g 1654 -m 0700 /var/lib/paxi
ENV PATH=/opt/paxi:${PATH} PAXI_EXIT_ON_FAILURE=1 PAXI_READY_FILE=/tmp/paxi.ready
# The user app of the base image, as a number, by which an orchestrator sees that it is not root.
USER 1654:1654
WORKDIR /var/lib/paxi
VOLUME /var/lib/paxi
# The replica writes that file each second while it takes requests. So the check needs no client, address, certificate or token.
HEALTHCHECK --interval=5s --start-period=2m CMD test -n "$(find "$PAXI_READY_FILE" -newermt '15 seconds ago')"
ENTRYPOINT ["paxi"]
CMD ["--help"]
