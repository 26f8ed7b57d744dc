FROM localhost/postgres
COPY --chmod=755 serve.sh /
COPY --chmod=755 cgi-bin /www/cgi-bin
COPY --chmod=644 health /www/
ARG VERSION
ENV VERSION=$VERSION PGHOST=db PGUSER=shop PGDATABASE=postgres
USER 65534
STOPSIGNAL SIGTERM
ENTRYPOINT ["/serve.sh"]
