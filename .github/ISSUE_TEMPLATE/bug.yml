name: Bug report
description: Something fails, or behaves differently from the manual or from Docker
body:
  - type: markdown
    attributes:
      value: Do not report a vulnerability here; follow SECURITY.md. Remove passwords, keys and tokens from what you paste.
  - type: textarea
    id: steps
    attributes:
      label: Steps
      description: The commands that you ran, and the smallest Compose file, unit file or program that shows the problem
    validations:
      required: true
  - type: textarea
    id: result
    attributes:
      label: Result
      description: What happened, and what you expected. If Docker behaves differently, say how.
    validations:
      required: true
  - type: textarea
    id: versions
    attributes:
      label: Versions
      description: The output of `flotilla --version` or the package's version, the operating system, and the number of machines
    validations:
      required: true
  - type: textarea
    id: doctor
    attributes:
      label: Output of `flotilla doctor`
      description: For a problem with a cluster
      render: text
