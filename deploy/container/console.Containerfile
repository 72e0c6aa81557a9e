# The shared web console: the kubectl plugin, the shared libraries that it names, and the public roots against which it verifies
# its OpenID Connect provider. A release's is static, and has its licences in /licenses. scripts/release/images.sh builds it
# without a daemon; the build context is a folder with these files.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-console" \
      org.opencontainers.image.description="Althing's shared web console" \
      org.opencontainers.image.licenses="Apache-2.0 AND MPL-2.0" \
      org.opencontainers.image.version="${VERSION}"
COPY . /
ENV SSL_CERT_FILE=/etc/ssl/certs/ca-certificates.crt
# Numbers, not names: runAsNonRoot is checked without /etc/passwd.
USER 65532:65532
EXPOSE 8080
ENTRYPOINT ["/althing-console", "shared-console"]
