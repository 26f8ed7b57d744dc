# The soak kills web containers, and expects them back without `compose up`.
services:
  web:
    restart: always
