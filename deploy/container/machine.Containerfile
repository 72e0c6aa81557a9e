# Althing without Kubernetes: the programs althing, althing-node and althing-bridge, and the quickstart sample. By default it runs
# that sample with the web console; deploy/compose/compose.yaml runs a member with it. It has no shell.
# scripts/release/images.sh builds it without a daemon; the build context is a folder with these files.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-machine" \
      org.opencontainers.image.description="Althing's nodes with their supervisor and web console" \
      org.opencontainers.image.licenses="Apache-2.0 AND MPL-2.0" \
      org.opencontainers.image.version="${VERSION}"
COPY root /
# A new volume gets the owner of this folder.
COPY --chown=65532:65532 data /data
ENV PATH=/usr/local/bin \
    SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt \
    ALTHING_CONTAINER=1 \
    ALTHING_STATE=/data/state
USER 65532:65532
WORKDIR /data
VOLUME /data
# The web console, and JSON-RPC of the sample's first node.
EXPOSE 8080 8545
ENTRYPOINT ["althing"]
CMD ["quickstart"]
