# Two web servers that build without a network. Copy a static busybox here first:
#   cp /bin/busybox .        (Debian package busybox-static)
FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY --chmod=755 web /srv/web
COPY --chmod=755 counter /srv/counter
RUN mkdir /data && chown 65534:65534 /data
USER 65534:65534
HEALTHCHECK --interval=5s CMD ["wget", "-qO-", "http://127.0.0.1:8080/health"]
# The shell stays as PID 1, because httpd would ignore SIGTERM there.
CMD trap 'exit 0' TERM; httpd -f -p 8080 & wait $!
