FROM scratch
COPY busybox /bin/
RUN ["/bin/busybox", "--install", "-s", "/bin"]
COPY serve.sh /serve
COPY who.sh /www/cgi-bin/who
ARG RELEASE
ENV RELEASE=$RELEASE
