# A small image with a lesson, and the programs for clusters of containers:
#
#     docker build -t hive .        # or podman
#     docker run --rm -it hive           # a lesson with the dashboard; `docker run --rm -it hive launcher lesson` lists all
#
# See share/compose for a cluster of containers.
ARG DEBIAN=docker.io/library/debian:bookworm-slim
ARG BUSYBOX=docker.io/library/busybox:stable

FROM $DEBIAN AS build
COPY . /src
# One package source that fails need not matter, so only the installation can stop the build.
RUN cd /src && { apt-get update || true; } && apt-get install -y --no-install-recommends make tmux tzdata \
    && share/tools/install-dependencies build && make BUILD=/build static

FROM $BUSYBOX
COPY --from=build /build/static/hive /usr/local
COPY --from=build /usr/share/zoneinfo /usr/share/zoneinfo
COPY share/compose/queen /usr/local/bin/queen
ENV LC_ALL=C.UTF-8 TERM=xterm-256color
EXPOSE 8080
CMD ["launcher", "lesson", "first-election", "--top"]
