apiVersion: v2
name: linera
description: LineraDB, a distributed SQL database that speaks PostgreSQL's protocol
version: 0.1.0
