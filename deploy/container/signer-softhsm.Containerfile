# The signer with the SoftHSM of this machine, for its clusters and tests. It is not part of a release. It does what
# deploy/samples/hsm/softhsm/Containerfile does, without a base image. scripts/release/images.sh builds it.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-signer-softhsm" \
      org.opencontainers.image.version="${VERSION}"
COPY . /
ENV SOFTHSM2_CONF=/etc/althing/hsm/config PATH=/usr/bin
USER 65532:65532
ENTRYPOINT ["/althing-signer-softhsm"]
