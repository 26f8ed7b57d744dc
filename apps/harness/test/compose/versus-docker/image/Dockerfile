FROM scratch
COPY busybox address eventually get idle see /bin/
RUN ["/bin/busybox", "--install", "-s", "/bin"]
RUN mkdir -p /etc /root /home/app /seeded/sub && mkdir -m 1777 /tmp \
 && printf 'root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n' >/etc/passwd \
 && printf 'root:x:0:\nwheel:x:10:root\nstaff:x:50:app\napp:x:1000:\n' >/etc/group \
 && echo seed >/seeded/file && ln /seeded/file /seeded/hard && ln -s file /seeded/link \
 && chown -R 1000:50 /seeded /home/app && chmod 2750 /seeded && chmod 4711 /seeded/file \
 && touch -d '2020-02-03 04:05:06' /seeded/file
ENV FROM_IMAGE=image OVERRIDDEN=image
CMD ["idle"]
