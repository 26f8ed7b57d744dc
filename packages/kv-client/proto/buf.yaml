version: v2
modules:
  - path: .
lint:
  # The names and numbers are etcd's: style rules cannot apply to them.
  use: [MINIMAL]
  except: [PACKAGE_DIRECTORY_MATCH]
