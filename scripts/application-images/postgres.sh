# PostgreSQL, laid out as the official start script expects it.
mkdir /etc/postgresql-common /docker-entrypoint-initdb.d
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
# Debian's server depends on LLVM only for JIT compilation, which would double the image.
leave_out '/usr/lib/*/libLLVM*' '/usr/lib/*/libz3*' '/usr/lib/postgresql/15/lib/bitcode/*' '/usr/lib/postgresql/15/lib/llvmjit*'
add postgresql-15
printf '%s\n' "listen_addresses = '*'" 'jit = off' >>/usr/share/postgresql/15/postgresql.conf.sample
install -d -m 3777 -o postgres -g postgres /var/run/postgresql
install -d -m 1777 -o postgres -g postgres /var/lib/postgresql/data
