/** A shell script that makes the context of the base image. Few programs keep each comparison fast. */
export const BASE_CONTEXT = `
mkdir -p bin etc usr/lib srv/old home/app; mkdir -m 1777 tmp; mkdir dev proc sys
cp /bin/busybox bin; ln -s usr/lib lib; echo old >srv/old/file; echo plain >plain
for name in sh cat chmod chown cp env find grep id ln ls mkdir mkfifo mv rm sort stat touch; do
  ln -s busybox bin/$name
done
printf 'root:x:0:0::/root:/bin/sh\\napp:x:10:20::/home/app:/bin/sh\\n' >etc/passwd
printf 'root:x:0:\\nstaff:x:20:\\nextra:x:30:app\\n' >etc/group`;

/** The Dockerfiles of the base images, by tag. */
export const BASES: Record<string, string> = {
  "localhost/base:latest": "FROM scratch\nCOPY . /",
  "localhost/rich:latest": `FROM localhost/base
ENV MODE=production VERSION=0
LABEL base=yes
EXPOSE 80
VOLUME /data
WORKDIR /srv
STOPSIGNAL SIGQUIT
HEALTHCHECK --interval=5s CMD true
ENTRYPOINT ["entry"]
CMD ["command"]`,
  "localhost/triggers:latest": `FROM localhost/base
ONBUILD ARG WHO=nobody
ONBUILD COPY a.txt /from-trigger
ONBUILD RUN echo $WHO >/who
ONBUILD ENV TRIGGERED=$WHO`,
};

/** A shell script that makes the context of all other builds. */
export const CONTEXT = `
mkdir -p dir/sub/deep dir/empty private/inner lib conflict/plain ignored 'with space'
echo a >a.txt; echo b >b.txt; echo notes >notes.md; echo hidden >.hidden; echo 'echo tool' >tool.sh
echo one >dir/one.txt; echo two >dir/sub/two.md; echo three >dir/sub/deep/three.txt
echo key >private/inner/key; echo so >lib/a.so; echo x >conflict/plain/x; echo é >'with space/é.txt'
echo no >ignored/no; echo yes >ignored/yes; echo log >debug.log; echo log >dir/debug.log
printf 'ignored\\n!ignored/yes\\n*.log\\n' >.dockerignore
chown 1000:1000 b.txt dir/sub; chmod 4755 tool.sh; chmod 600 b.txt; chmod 700 private
chmod 2750 private/inner; ln -s a.txt link; ln -s dir dirlink; ln -s ../a.txt dir/up; ln -s /none dir/broken

work=$(mktemp -d); trap 'rm -r $work' EXIT
archive() { rm -rf $work/t; mkdir $work/t; (cd $work/t; eval "$2"); name=$1; shift 2
  tar --xattrs --xattrs-include='*' --numeric-owner -C $work/t -caf $name "$@"; }
tree='mkdir -p t/sub; echo f >t/f; ln t/f t/hard; ln -s f t/soft; mkfifo t/fifo; echo s >t/sub/s
  chown 5:6 t/f t/sub; chmod 2711 t/sub; chmod 4750 t/f; setfattr -n user.note -v hello t/sub/s'
for name in tree.tar tree.tar.gz tree.tar.bz2 tree.tar.zst; do archive $name "$tree" t; done
archive dot.tar 'echo f >f; chmod 700 .; chown 5:6 .' .
archive directory-over-file.tar 'mkdir plain; echo new >plain/new' plain
archive file-over-directory.tar 'echo new >srv' srv
archive directory-over-link.tar 'mkdir lib; echo new >lib/new' lib
archive through-link.tar 'mkdir lib; echo new >lib/new' lib/new
archive twice.tar 'echo file >x; mkdir y; echo old >y/old' x y
archive second.tar 'mkdir x; echo new >x/new; echo file >y' x y
tar -Af twice.tar second.tar
archive capability.tar 'echo program >program
  setfattr -n security.capability -v 0sAQAAAgAEAAAAAAAAAAAAAAAAAAA= program' program
echo text | gzip >text.gz`;
