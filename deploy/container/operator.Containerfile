# The Kubernetes operator: one program and nothing else but the shared libraries that it names; a release's is static, names none,
# and has its licences in /licenses. No shell, no user database. scripts/release/images.sh builds it without a daemon;
# the build context is a folder with these files.
FROM scratch
ARG VERSION
LABEL org.opencontainers.image.title="althing-operator" \
      org.opencontainers.image.description="The Kubernetes operator of Althing" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}"
COPY . /
# Numbers, not names: runAsNonRoot is checked without /etc/passwd.
USER 65532:65532
# Health and metrics.
EXPOSE 8080
ENTRYPOINT ["/althing-operator"]
CMD ["run"]
