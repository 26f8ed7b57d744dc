services:
  web:
    image: localhost:5000/notes:latest
    command: serve fixed
    restart: always
    ports: ["8003:80"]
    networks:
      default: { ipv4_address: 172.30.5.10 }

networks:
  default:
    ipam:
      config: [{ subnet: 172.30.5.0/24 }]
