# A web server that builds without a network. Copy a static busybox here first:
#   cp /bin/busybox .        (Debian package busybox-static)
FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY --chmod=755 www /www
ENV ADDRESS=8080
USER 65534:65534
# The shell stays as PID 1, because httpd would ignore SIGTERM there.
CMD trap 'exit 0' TERM; httpd -f -p "$ADDRESS" -h /www & wait $!
