# SPDX-License-Identifier: MIT
# stint worker, or any other command of stint, in a container:
#   docker build -t stint -f deploy/docker/Dockerfile .
#   docker run -e STINT_URL=redis://redis -v ./worker.json:/etc/stint/worker.json stint
#   docker run … stint broker --listen 0.0.0.0:7420 --token-file /run/secrets/tokens
# To encrypt payloads, mount a key file: -e STINT_KEY_FILE=/run/secrets/keys
# The programs that tasks run have to be in the image, too: build FROM stint.
# Redis is another container; there is none in this one.

# What is needed to build changes seldom: a stage of its own.
FROM debian:12 AS toolchain
WORKDIR /src
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY deploy/toolchain deploy/toolchain
RUN deploy/toolchain /opt/toolchain
ENV PATH=/opt/toolchain/bin:$PATH
COPY deploy/packages deploy/packages
RUN deploy/packages deb && rm -rf /var/lib/apt/lists/*

FROM toolchain AS build
COPY . .
# As Debian packages: they know which libraries they need at run time.
RUN cmake -S . -B /build -DBUILD_TESTING=OFF && \
    cmake --build /build -j"$(nproc)" && \
    cmake --build /build --target package && \
    mkdir /packages && \
    cp /build/packages/stint_*.deb /build/packages/libstint[0-9]*.deb /packages

FROM debian:12-slim
COPY --from=build /packages /packages
# No recommended packages: redis-server would be one.
RUN apt-get update && \
    apt-get install -y --no-install-recommends \
        /packages/*.deb ca-certificates tzdata && \
    rm -rf /packages /var/lib/apt/lists/*
# Without STINT_URL it fails, even where an image built from this has a Redis.
ENV STINT_EMBEDDED=no
# Libraries look up the name of the user and of the group. Compose passes its own ids.
ARG STINT_USER=10001:10001
RUN echo "stint:x:$STINT_USER::/tmp:/bin/false" >>/etc/passwd && \
    echo "stint:x:${STINT_USER#*:}:" >>/etc/group
USER $STINT_USER
WORKDIR /tmp
EXPOSE 7420
# Stint ends its tasks' processes itself and takes in those that lost their
# parent, so it may be process 1. It finishes what runs after SIGTERM: give it
# time (docker stop --time 45).
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=30s --timeout=5s --start-period=10s CMD ["stint", "healthy"]
ENTRYPOINT ["stint"]
CMD ["worker", "--config", "/etc/stint/worker.json"]
