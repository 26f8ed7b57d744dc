FROM scratch
COPY busybox /bin/busybox
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY serve /bin/serve
COPY rows /www/cgi-bin/rows
ARG VERSION
RUN echo "$VERSION" >/version && echo ok >/www/index.html
ENV STORES=/data
# Unless a Compose file mounts something here, the rows are in an anonymous volume.
VOLUME /data
EXPOSE 80
CMD ["serve"]
