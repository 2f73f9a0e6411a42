# weir in a container. Build from the root of the repository:
#   docker build -f docker/Dockerfile -t weir .
# Neither test needs a container engine: tests/e2e/docker_test.py keeps this file true, and tests/packaging/image_test.py
# does its steps.

FROM debian:12 AS build
WORKDIR /src
COPY .ci .ci
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN .ci/install build && .ci/toolchain
COPY CMakeLists.txt CMakePresets.json ./
COPY values values
COPY tls tls
COPY raft raft
COPY wire wire
COPY storage storage
COPY broker broker
COPY clients clients
COPY bench bench
# For `weir version`, as .git is not copied: --build-arg WEIR_COMMIT="$(git log -1 --format='%ct %H')"
ARG WEIR_COMMIT
RUN PATH=/src/build/toolchain/bin:$PATH \
 && cmake --preset release -DWEIR_BUILD_TESTS=OFF -DWEIR_WERROR=OFF \
 && cmake --build --preset release --target weir \
 && strip build/release/weir

FROM debian:12-slim
# One package for each shared library of the binary, the public authorities for buckets and key servers, and openssl,
# which the scripts of compose and Kubernetes use.
RUN apt-get update \
 && apt-get install -y --no-install-recommends \
      ca-certificates \
      libc6 \
      libgcc-s1 \
      libjemalloc2 \
      liblmdb0 \
      liblz4-1 \
      libpugixml1v5 \
      libsnappy1v5 \
      libssl3 \
      libstdc++6 \
      libzstd1 \
      openssl \
      zlib1g \
 && rm -rf /var/lib/apt/lists/* \
 && useradd --system --uid 7400 --no-create-home --shell /usr/sbin/nologin weir \
 && install -d -o weir -g weir -m 0750 /var/lib/weir /etc/weir
COPY --from=build /src/build/release/weir /usr/local/bin/weir
USER weir
VOLUME /var/lib/weir
# 7400: programs and people; 7401: the other brokers.
EXPOSE 7400 7401
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 CMD ["weir", "health"]
# Other containers and published ports do not reach a container's loopback.
ENV WEIR_DATA=/var/lib/weir WEIR_HTTP=0.0.0.0:7400
ENTRYPOINT ["weir"]
# Without credentials, a broker refuses that address, and says in one line what it needs. For a look around:
#   docker run -p 127.0.0.1:7400:7400 weir serve --insecure
CMD ["serve"]
