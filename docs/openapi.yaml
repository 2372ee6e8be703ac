openapi: 3.1.0
info:
  title: LineraDB control plane
  version: "1"
  description: >
    Health, metrics and state of a node and its cluster, and what can be done to them. Any node can be asked for anything.
    Errors are RFC 9457 problem documents, with the SQLSTATE and, where one helps, a hint beside their detail.
    A request that is not valid HTTP, such as one with a malformed Content-Length, gets an error in HTML from the HTTP library.
    Every document has a version; fields may be added to it. What a node does not know is null.
paths:
  /health:
    get:
      summary: The process is alive.
      responses:
        "200": {description: Alive., content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
  /ready:
    get:
      summary: The node takes clients, and the data has its copies.
      description: >
        Once the data had them, replicas that are missing are told by the findings alone.
      parameters:
        - name: nodes
          in: query
          description: How many nodes the cluster will have. Without it, the data has the copies that the nodes allow which are there.
          schema: {type: integer, minimum: 1}
      responses:
        "200": {description: Ready., content: {application/json: {schema: {$ref: "#/components/schemas/Status"}}}}
        "503":
          description: The node is stopping, or waits for its cluster, or for copies of the data.
          content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  /metrics:
    get:
      summary: Prometheus text format 0.0.4.
      responses:
        "200": {description: Metrics., content: {text/plain: {schema: {type: string}}}}
  /api/v1/cluster:
    get:
      summary: The cluster and its nodes.
      responses:
        "200": {$ref: "#/components/responses/Cluster"}
    post:
      summary: Found a cluster of the nodes that wait for one and see each other.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      responses:
        "200": {$ref: "#/components/responses/Cluster"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/findings:
    get:
      summary: What is wrong, and what to do about it, the worst first. Empty for a healthy cluster.
      description: >
        As far as the node that is asked can tell. Of ranges with the same fault twenty are listed and the others counted.
      responses:
        "200":
          description: Findings.
          content:
            application/json:
              schema:
                type: object
                required: [version, findings]
                properties:
                  version: {type: integer}
                  findings: {type: array, items: {$ref: "#/components/schemas/Finding"}}
  /api/v1/nodes:
    get:
      summary: The nodes, in order of id.
      responses:
        "200":
          description: Nodes.
          content:
            application/json:
              schema:
                type: object
                required: [version, nodes]
                properties:
                  version: {type: integer}
                  nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
  /api/v1/nodes/{node}:
    get:
      summary: One node.
      parameters:
        - $ref: "#/components/parameters/Node"
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "404": {$ref: "#/components/responses/NotFound"}
  /api/v1/nodes/{node}/drain:
    post:
      summary: "Have a node give its leases to others and take no new clients: before it is stopped for a while."
      parameters:
        - $ref: "#/components/parameters/Node"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/NodeChange"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/nodes/{node}/undrain:
    post:
      summary: Have a drained node serve again.
      parameters:
        - $ref: "#/components/parameters/Node"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/NodeChange"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/nodes/{node}/decommission:
    post:
      summary: Have a node give all its replicas away; then it is forgotten for good.
      parameters:
        - $ref: "#/components/parameters/Node"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/NodeChange"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/nodes/{node}/recommission:
    post:
      summary: Keep a node whose decommissioning has not ended.
      parameters:
        - $ref: "#/components/parameters/Node"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody: {$ref: "#/components/requestBodies/NodeChange"}
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/nodes/{node}/give-up:
    post:
      summary: >
        A node is lost for good, with its disk. Ranges that have no quorum without it go on with what is left of them, once all nodes that are down were
        given up. It cannot be taken back: commits that only lost nodes had are gone, and the node is refused if it comes back.
      parameters:
        - $ref: "#/components/parameters/Node"
        - $ref: "#/components/parameters/IdempotencyKey"
      responses:
        "200": {$ref: "#/components/responses/Node"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/stores:
    get:
      summary: The stores of all nodes.
      responses:
        "200":
          description: Stores.
          content:
            application/json:
              schema:
                type: object
                required: [version, stores]
                properties:
                  version: {type: integer}
                  stores: {type: array, items: {$ref: "#/components/schemas/Store"}}
  /api/v1/ranges:
    get:
      summary: The ranges that the keys are divided into, in order of key. A cluster of one has one.
      parameters:
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Cursor"
        - name: table
          in: query
          description: "Only the ranges that hold this table or index: table, schema.table, database.schema.table, or its OID in pg_class."
          schema: {type: string}
        - name: key
          in: query
          description: Only the range that holds this key.
          schema: {$ref: "#/components/schemas/Key"}
      responses:
        "200":
          description: Ranges.
          content:
            application/json:
              schema:
                type: object
                required: [version, ranges, next_cursor]
                properties:
                  version: {type: integer}
                  ranges: {type: array, items: {$ref: "#/components/schemas/Range"}}
                  next_cursor: {$ref: "#/components/schemas/NextCursor"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "404": {$ref: "#/components/responses/NotFound"}
  /api/v1/ranges/{range}:
    get:
      summary: One range.
      parameters:
        - $ref: "#/components/parameters/Range"
      responses:
        "200": {$ref: "#/components/responses/Range"}
        "404": {$ref: "#/components/responses/NotFound"}
  /api/v1/ranges/{range}/split:
    post:
      summary: Cut a range in two; answers with the new one, which begins at the key.
      parameters:
        - $ref: "#/components/parameters/Range"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [key], properties: {key: {$ref: "#/components/schemas/Key"}}}
      responses:
        "200": {$ref: "#/components/responses/Range"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
        "504": {$ref: "#/components/responses/TimedOut"}
  /api/v1/ranges/{range}/move:
    post:
      summary: Move a replica from one node to another. Answers when it is done.
      parameters:
        - $ref: "#/components/parameters/Range"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [from, to], properties: {from: {type: integer, minimum: 1}, to: {type: integer, minimum: 1}}}
      responses:
        "200": {$ref: "#/components/responses/Range"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
        "504": {$ref: "#/components/responses/TimedOut"}
  /api/v1/ranges/{range}/lease:
    post:
      summary: Give the lease, and leadership, to the replica on another node.
      parameters:
        - $ref: "#/components/parameters/Range"
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [to], properties: {to: {type: integer, minimum: 1}}}
      responses:
        "200": {$ref: "#/components/responses/Range"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
        "504": {$ref: "#/components/responses/TimedOut"}
  /api/v1/ranges/split:
    post:
      summary: Cut the range of a table in two where a row begins. Answers with the new range.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [table]
              properties:
                table: {type: string, description: "A table or index: name, schema.name or OID."}
                values: {type: array, maxItems: 32, items: {type: string}, description: "The first columns of its key; none: before its first row."}
      responses:
        "200": {$ref: "#/components/responses/Range"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
        "504": {$ref: "#/components/responses/TimedOut"}
  /api/v1/ranges/check:
    post:
      summary: One step of a check that compares replicas with each other, and indexes with their tables.
      description: Repeat the request with the next_cursor of each answer until that is null. Any node can make any step. No data is changed.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                table: {type: string, description: Only this table or index.}
                range: {type: integer, description: Only the replicas of this range.}
                cursor: {type: string}
      responses:
        "200":
          description: What this step has checked and found.
          content:
            application/json:
              schema:
                type: object
                required: [version, findings, truncated, ranges, keys, indexes, rows, next_cursor]
                properties:
                  version: {type: integer}
                  findings:
                    type: array
                    items:
                      type: object
                      required: [problem, range, node, table, index, key, what]
                      properties:
                        problem: {type: string, enum: [missing, surplus, wrong, damaged, unchecked]}
                        range: {type: [integer, "null"], description: Null in the check of indexes.}
                        node: {type: [integer, "null"]}
                        table: {type: [string, "null"]}
                        index: {type: [string, "null"]}
                        key: {type: [string, "null"]}
                        what: {type: string}
                  truncated: {type: boolean, description: The rest of the range or table was skipped after 100 differences.}
                  ranges: {type: integer, description: Ranges that this step has finished.}
                  keys: {type: integer}
                  indexes: {type: integer}
                  rows: {type: integer}
                  next_cursor: {type: [string, "null"]}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/ranges/scatter:
    post:
      summary: Strew the replicas and leases of a table's ranges over the nodes.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [table], properties: {table: {type: string}}}
      responses:
        "200":
          description: How many changes that takes; they are done in the background.
          content:
            application/json:
              schema:
                type: object
                required: [version, moves]
                properties: {version: {type: integer}, moves: {type: integer}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "501": {$ref: "#/components/responses/NotSupported"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/events:
    get:
      summary: What happened to the cluster, the oldest first.
      parameters:
        - $ref: "#/components/parameters/Limit"
        - name: cursor
          in: query
          description: The id of an event; those behind it are wanted.
          schema: {type: integer}
      responses:
        "200":
          description: Events.
          content:
            application/json:
              schema:
                type: object
                required: [version, events, next_cursor]
                properties:
                  version: {type: integer}
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
                  next_cursor: {$ref: "#/components/schemas/NextCursor"}
        "400": {$ref: "#/components/responses/BadRequest"}
  /api/v1/settings:
    get:
      summary: The settings of the cluster.
      responses:
        "200":
          description: Settings.
          content:
            application/json:
              schema:
                type: object
                required: [version, settings]
                properties:
                  version: {type: integer}
                  settings: {type: array, items: {$ref: "#/components/schemas/Setting"}}
  /api/v1/settings/{setting}:
    parameters:
      - {name: setting, in: path, required: true, schema: {type: string}, example: gc.ttl}
    get:
      summary: One setting.
      responses:
        "200": {$ref: "#/components/responses/Setting"}
        "404": {$ref: "#/components/responses/NotFound"}
    put:
      summary: Change it, on all nodes.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, required: [value], properties: {value: {type: string}}}
      responses:
        "200": {$ref: "#/components/responses/Setting"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
    delete:
      summary: Give it its default.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      responses:
        "200": {$ref: "#/components/responses/Setting"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/sessions:
    get:
      summary: Client connections and what they run, in the order in which they were opened.
      parameters:
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Cursor"
      responses:
        "200":
          description: Sessions.
          content:
            application/json:
              schema:
                type: object
                required: [version, sessions, next_cursor]
                properties:
                  version: {type: integer}
                  sessions: {type: array, items: {$ref: "#/components/schemas/Session"}}
                  next_cursor: {$ref: "#/components/schemas/NextCursor"}
        "400": {$ref: "#/components/responses/BadRequest"}
  /api/v1/statements:
    get:
      summary: What statements have cost since the node started, those alike but for their literals together.
      description: >
        The node keeps 1000 kinds of statements; the one that was not run for longest makes room for a new one.
        Statements that do not parse are not among them. Numbers change while pages are read: a statement that
        overtakes others meanwhile may be seen twice or not at all.
      parameters:
        - $ref: "#/components/parameters/Limit"
        - $ref: "#/components/parameters/Cursor"
        - name: sort
          in: query
          description: What to sort by, largest first.
          schema: {type: string, enum: [total_us, mean_us, calls, last_seen], default: total_us}
      responses:
        "200":
          description: Statements.
          content:
            application/json:
              schema:
                type: object
                required: [version, statements, evicted, next_cursor]
                properties:
                  version: {type: integer}
                  statements: {type: array, items: {$ref: "#/components/schemas/Statement"}}
                  evicted: {type: integer, description: Kinds of statements that made room for others.}
                  next_cursor: {$ref: "#/components/schemas/NextCursor"}
        "400": {$ref: "#/components/responses/BadRequest"}
  /api/v1/jobs:
    get:
      summary: "The jobs of the cluster: the open ones, then the last 1,000 that have ended."
      responses:
        "200":
          description: Jobs.
          content:
            application/json:
              schema:
                type: object
                required: [version, jobs]
                properties:
                  version: {type: integer}
                  jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/jobs/{job}:
    get:
      summary: One job.
      parameters: [{$ref: "#/components/parameters/Job"}]
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "404": {$ref: "#/components/responses/NotFound"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/jobs/{job}/pause:
    post:
      summary: Stop a job after its current step.
      parameters: [{$ref: "#/components/parameters/Job"}, {$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/jobs/{job}/resume:
    post:
      summary: Continue a paused job.
      parameters: [{$ref: "#/components/parameters/Job"}, {$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/jobs/{job}/cancel:
    post:
      summary: End a job and undo its work.
      parameters: [{$ref: "#/components/parameters/Job"}, {$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotNow"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/refusals:
    get:
      summary: Statements that have crashed a node, or may have.
      responses:
        "200": {$ref: "#/components/responses/Refusals"}
    post:
      summary: Tell all nodes that a statement has crashed one. A crashing node does that by itself.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [statement, node, time_ms]
              properties:
                statement: {type: string, description: Without its literals.}
                node: {type: integer, minimum: 0, description: "That crashed; 0: not known."}
                time_ms: {type: integer, minimum: 1, description: When it did; milliseconds since 1970.}
                suspected: {type: boolean, default: false, description: "It was the only one that ran, but the crash was elsewhere."}
      responses:
        "200": {$ref: "#/components/responses/Refusals"}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/refusals/{id}:
    parameters:
      - {name: id, in: path, required: true, schema: {type: string}, example: 00000000deadbeef}
    delete:
      summary: No longer refuse the statement, on all nodes.
      parameters: [{$ref: "#/components/parameters/IdempotencyKey"}]
      responses:
        "200": {$ref: "#/components/responses/Refusals"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
  /api/v1/faults:
    description: "What the node is told to suffer, so that others can see how the cluster bears it. Only with --chaos; without it there is no such page (404)."
    get:
      summary: The faults that are in force.
      responses:
        "200":
          description: Faults, oldest first.
          content:
            application/json:
              schema:
                type: object
                required: [version, faults]
                properties:
                  version: {type: integer}
                  faults: {type: array, items: {$ref: "#/components/schemas/Fault"}}
        "404": {$ref: "#/components/responses/NoChaos"}
    post:
      summary: Add a fault to those in force.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Fault"}}}
      responses:
        "201": {description: It is in force., content: {application/json: {schema: {$ref: "#/components/schemas/Fault"}}}}
        "400": {$ref: "#/components/responses/BadRequest"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoChaos"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
    delete:
      summary: End all faults of this node.
      responses:
        "204": {description: There are none any more.}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NoChaos"}
        "413": {$ref: "#/components/responses/TooLarge"}
        "503": {$ref: "#/components/responses/Busy"}
components:
  parameters:
    Limit:
      name: limit
      in: query
      description: Entries of a page.
      schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
    Cursor:
      name: cursor
      in: query
      description: The next_cursor of the page before.
      schema: {type: string}
    Node: {name: node, in: path, required: true, schema: {type: integer}, example: 1}
    Job: {name: job, in: path, required: true, schema: {type: integer}, example: 1}
    Range: {name: range, in: path, required: true, schema: {type: integer}, example: 1}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: >
        Any text of up to 200 characters. A request that is sent again with the key it had before gets the answer of the first
        (with the header Idempotency-Replayed) and has no second effect. The node that answered remembers the last 256 that succeeded;
        409 while the first is under way, 422 when the key was another request's.
      schema: {type: string, maxLength: 200}
  requestBodies:
    NodeChange:
      content:
        application/json:
          schema:
            type: object
            properties:
              allow_underreplicated:
                type: boolean
                default: false
                description: Although ranges will have fewer replicas than they should.
  responses:
    Job:
      description: The job as it is now.
      content:
        application/json:
          schema:
            type: object
            required: [version, job]
            properties:
              version: {type: integer}
              job: {$ref: "#/components/schemas/Job"}
    Node:
      description: The node; what follows from a change goes on.
      content:
        application/json:
          schema:
            type: object
            required: [version, node]
            properties:
              version: {type: integer}
              node: {$ref: "#/components/schemas/Node"}
    Range:
      description: The range.
      content:
        application/json:
          schema:
            type: object
            required: [version, range]
            properties:
              version: {type: integer}
              range: {$ref: "#/components/schemas/Range"}
    Setting:
      description: The setting.
      content:
        application/json:
          schema:
            type: object
            required: [version, setting]
            properties:
              version: {type: integer}
              setting: {$ref: "#/components/schemas/Setting"}
    Refusals:
      description: Those that are not allowed, the newest first.
      content:
        application/json:
          schema:
            type: object
            required: [version, refusals]
            properties:
              version: {type: integer}
              refusals: {type: array, items: {$ref: "#/components/schemas/Refusal"}}
    Cluster:
      description: The cluster.
      content: {application/json: {schema: {$ref: "#/components/schemas/Cluster"}}}
    BadRequest:
      description: An argument that is not known or has no such value.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    NotFound:
      description: There is no such thing.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    Forbidden:
      description: A page of another site may not change anything here.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    TooLarge:
      description: The body is larger than 64 KiB.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    Busy:
      description: The node is stopping, or too busy to answer.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    NotNow:
      description: It cannot be done as things are; the hint says what would help.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    NotSupported:
      description: This is not there yet.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    TimedOut:
      description: Nobody knows whether it was done.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
    NoChaos:
      description: The node was started without --chaos.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}
  schemas:
    Job:
      type: object
      required: [id, kind, state, node, phase, rows_done, rows_total, created, updated, statement, sqlstate, error, detail]
      properties:
        id: {type: integer}
        kind: {type: string, enum: [schema change, statistics]}
        state: {type: string, enum: [running, paused, reverting, succeeded, failed, cancelled]}
        node: {type: [integer, "null"], description: "That runs the job, or did last."}
        phase: {type: [string, "null"]}
        rows_done: {type: integer}
        rows_total: {type: [integer, "null"], description: An estimate from the table's statistics.}
        created: {type: string, format: date-time}
        updated: {type: string, format: date-time}
        statement: {type: string}
        sqlstate: {type: [string, "null"], description: Of the error that has made the job revert.}
        error: {type: [string, "null"]}
        detail: {type: [string, "null"]}
    Refusal:
      type: object
      required: [id, state, node, time, held_bytes, statement]
      properties:
        id: {type: string, description: A hash of the statement without its literals.}
        state:
          type: string
          enum: [refused, suspected, heavy]
          description: |
            refused: it crashed a node, and all nodes refuse it.
            suspected: it was the only one that ran when a node crashed elsewhere.
            heavy: it held the most when a node was killed for want of memory.
        node: {type: [integer, "null"], description: That it happened to.}
        time: {type: string, format: date-time}
        held_bytes: {type: [integer, "null"]}
        statement: {type: string}
    Fault:
      type: object
      required: [kind]
      properties:
        kind:
          type: string
          enum: [partition, delay, loss, clock-skew, disk-slow, disk-error, disk-full]
          description: |
            partition: messages between this node and its peers are dropped.
            delay: each message to or from a peer waits ms, and up to jitter_ms more.
            loss: percent of all messages to or from a peer are dropped.
            clock-skew: the node's wall clock shows ms more than it would; below 0: less.
            disk-slow: each read, write and sync takes ms longer.
            disk-error: reads, writes and syncs fail (EIO).
            disk-full: writes that need room fail (ENOSPC).
        peers: {type: array, items: {type: integer}, description: "partition, delay, loss: ids of other nodes. Default: all."}
        direction: {type: string, enum: [both, in, out], default: both, description: "partition: what is dropped, as this node sees it."}
        ms: {type: integer}
        jitter_ms: {type: integer, minimum: 0, default: 0}
        percent: {type: integer, minimum: 0, maximum: 100}
        for_ms: {type: integer, minimum: 1, description: "The node ends the fault by itself after so long, should nobody come to do it. Default: never."}
      example: {kind: partition, peers: [2, 3], direction: both}
    NextCursor: {type: [string, "null"], description: Asks for the next page; null on the last.}
    Time: {type: [string, "null"], format: date-time, description: RFC 3339 in UTC.}
    Key: {type: [string, "null"], description: "/table/STORAGE/INDEX/COLUMNS, the columns in hexadecimal; /table/STORAGE; /system/HEX."}
    Cluster:
      type: object
      properties:
        version: {type: integer}
        id: {type: [string, "null"], description: "null while it is not founded"}
        state: {type: string, enum: [running, waiting]}
        node: {type: [integer, "null"], description: "The one that answers."}
        software: {type: string}
        postgresql: {type: string, description: "The PostgreSQL version that is spoken."}
        replicas_wanted: {type: integer, description: "Of each range."}
        max_clock_offset_us: {type: integer, description: "What the nodes' clocks may differ by."}
        nodes: {type: array, items: {$ref: "#/components/schemas/Node"}}
    Node:
      type: object
      properties:
        id: {type: [integer, "null"], description: "null while it waits for a cluster"}
        state: {type: string, enum: [active, draining, decommissioning, lost, decommissioned, waiting]}
        live: {type: boolean, description: "Whether it answers."}
        sql: {type: [string, "null"], description: "HOST:PORT for clients of SQL."}
        rpc: {type: [string, "null"], description: "HOST:PORT for other nodes."}
        http: {type: [string, "null"], description: "HOST:PORT of its control plane."}
        locality: {type: [string, "null"]}
        version: {type: [string, "null"], description: "Of its program."}
        store: {type: [string, "null"], description: "The directory of its first store."}
        silence_ms: {type: [integer, "null"], description: "Since it was heard last; 0 while it is live."}
        clock_offset_us: {type: [integer, "null"], description: "How far its clock is ahead of the asked node's."}
        round_trip_us: {type: [integer, "null"]}
        ranges: {type: [integer, "null"], description: "Replicas it has."}
        leases: {type: [integer, "null"], description: "Of these, that it serves."}
        disk_used_bytes: {type: [integer, "null"]}
        disk_available_bytes: {type: [integer, "null"]}
        started: {$ref: "#/components/schemas/Time"}
        uptime_us: {type: [integer, "null"]}
    Store:
      type: object
      properties:
        node: {type: [integer, "null"]}
        id: {type: integer}
        path: {type: [string, "null"]}
        state: {type: string, enum: [running, read-only, stopped], description: "read-only: the disk is full; stopped: it failed."}
        used_bytes: {type: [integer, "null"]}
        available_bytes: {type: [integer, "null"], description: "Left for it on its disk."}
    Range:
      type: object
      properties:
        id: {type: integer}
        start_key: {type: [string, "null"], description: "Its first key; null from the beginning."}
        end_key: {type: [string, "null"], description: "The first key behind it; null to the end."}
        table: {type: [string, "null"], description: "What its first key belongs to."}
        generation: {type: integer, description: "Grows with every change of its bounds and replicas."}
        quorum: {type: boolean, description: Whether enough of its replicas live to serve it.}
        leaseholder: {type: [integer, "null"], description: "The node that serves it."}
        nodes: {type: array, items: {type: integer}, description: The nodes that have it.}
        replicas: {type: array, items: {$ref: "#/components/schemas/Replica"}}
        term: {type: [integer, "null"], description: "Of its Raft group, as the three that follow."}
        commit: {type: [integer, "null"]}
        applied: {type: [integer, "null"]}
        last: {type: [integer, "null"]}
        size_bytes: {type: [integer, "null"], description: "About."}
        reads_per_second: {type: [integer, "null"]}
        writes_per_second: {type: [integer, "null"]}
    Replica:
      type: object
      properties:
        node: {type: integer}
        id: {type: integer}
        type: {type: string, enum: [voter, learner, incoming, outgoing]}
        match: {type: [integer, "null"], description: "Up to where its log is the leader's."}
        live: {type: boolean}
    Event:
      type: object
      properties:
        id: {type: integer, description: "Of the node that is asked; grows."}
        time: {$ref: "#/components/schemas/Time"}
        type: {type: string}
        node: {type: [integer, "null"]}
        range: {type: [integer, "null"]}
        text: {type: string}
    Setting:
      type: object
      properties:
        name: {type: string}
        value: {type: string}
        default: {type: string}
        text: {type: string, description: "What it is for."}
    Finding:
      type: object
      properties:
        severity: {type: string, enum: [error, warning]}
        rule: {type: string}
        node: {type: [integer, "null"]}
        range: {type: [integer, "null"]}
        what: {type: string}
        advice: {type: string}
    Session:
      type: object
      properties:
        id: {type: integer, description: What pg_backend_pid() gives.}
        user: {type: string}
        database: {type: string}
        application_name: {type: string}
        client_address: {type: string}
        state: {type: string, enum: [active, idle, idle in transaction, idle in transaction (aborted)]}
        query: {type: string, description: The newest statement, cut after 1023 bytes.}
        session_start: {$ref: "#/components/schemas/Time"}
        transaction_start: {$ref: "#/components/schemas/Time"}
        query_start: {$ref: "#/components/schemas/Time"}
    Statement:
      type: object
      properties:
        id: {type: string, description: "A hash of statement, database and user; the same on every run of the node."}
        database: {type: string}
        user: {type: string}
        statement: {type: string, description: "The text with $1, $2 ... for its literals, cut after about 4 KiB."}
        calls: {type: integer}
        errors: {type: integer, description: Calls that failed.}
        rows: {type: integer, description: Rows returned or changed.}
        plans_reused: {type: integer, description: Calls that ran a plan made by an earlier one.}
        total_us: {type: integer}
        mean_us: {type: number}
        min_us: {type: integer}
        max_us: {type: integer}
        p50_us: {type: integer, description: Half of the calls took no longer; off by an eighth at the most.}
        p99_us: {type: integer}
        last_seen: {$ref: "#/components/schemas/Time"}
    Status:
      type: object
      properties:
        version: {type: integer}
        status: {type: string}
    Problem:
      type: object
      properties:
        type: {type: string}
        title: {type: string}
        status: {type: integer}
        detail: {type: string}
        sqlstate: {type: string, description: Not always there.}
        hint: {type: string, description: Not always there.}
