# An upgrade with a faulty migration: it means to shorten each line, but empties the file.
services:
  migrate:
    image: localhost/hello-compose
    command: sh -c 'cut -c-19 </data/visits >/data/visits'
    volumes: ["visits:/data"]

  counter:
    depends_on:
      migrate: { condition: service_completed_successfully }
