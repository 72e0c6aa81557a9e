# The agent of a token bridge: one program, the shared libraries that it names, and the public roots against which it verifies
# endpoints. A release's is static, and has its licences in /licenses. scripts/release/images.sh builds it without a daemon;
# the build context is a folder with these files.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-bridge" \
      org.opencontainers.image.description="The agent of Althing's token bridge" \
      org.opencontainers.image.licenses="Apache-2.0 AND MPL-2.0" \
      org.opencontainers.image.version="${VERSION}"
COPY . /
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
# Numbers, not names: runAsNonRoot is checked without /etc/passwd.
USER 65532:65532
# Status, metrics and health.
EXPOSE 9100
ENTRYPOINT ["/althing-bridge"]
CMD ["--config", "/etc/althing/agent.json", "--listen", "0.0.0.0:9100"]
