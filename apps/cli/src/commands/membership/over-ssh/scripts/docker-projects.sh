# Prints the Compose project of each container that Docker runs, and changes nothing.

# A request to the socket of a stopped Docker would make systemd start it, with its containers.
timeout 5 systemctl is-active --quiet docker.service snap.docker.dockerd.service || exit 0

# The snap's launcher would create folders in root's home, so this calls its program directly.
# A container of `docker run` may have the project's label from its image, but not the label oneoff.
PATH=$PATH:/snap/docker/current/bin timeout -s KILL 5 docker --host unix:///var/run/docker.sock ps \
  --filter label=com.docker.compose.oneoff \
  --format 'project={{.Label "com.docker.compose.project"}}' 2>/dev/null || exit 0

# The user needs sudo for the move. On Red Hat's systems, its search path lacks /usr/local/bin.
[ -n "${SUDO_USER-}" ] || exit 0
if timeout 5 sudo -n sh -c 'command -v flotilla' >/dev/null 2>&1; then
  echo "sudo=by-name"
else
  echo "sudo=by-path"
fi
