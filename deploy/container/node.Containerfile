# The ledger node: one program and nothing else but the shared libraries that it names; a release's is static, names none,
# and has its licences in /licenses. No shell, no user database. scripts/release/images.sh builds it without a daemon;
# the build context is a folder with these files.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-node" \
      org.opencontainers.image.description="The ledger node of Althing" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}"
COPY . /
# The roots against which the endpoint of backups is verified.
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
# Numbers, not names: runAsNonRoot is checked without /etc/passwd.
USER 65532:65532
# Peers, channel clients, JSON-RPC, metrics and health.
EXPOSE 30300 20200 8545 9545
ENTRYPOINT ["/althing-node"]
CMD ["-c", "/etc/althing/config.ini"]
