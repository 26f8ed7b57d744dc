function __flotilla_complete
  set -l words (commandline -opc) (commandline -ct)
  set -l found (flotilla complete -- $words[2..] 2>/dev/null)
  if set -q found[1]
    printf '%s\n' $found
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c flotilla -f -a '(__flotilla_complete)'
