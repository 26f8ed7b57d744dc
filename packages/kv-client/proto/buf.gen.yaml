version: v2
plugins:
  - local: protoc-gen-es
    out: ../src/gen
    opt: [target=js+dts, import_extension=js]
