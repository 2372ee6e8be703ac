(ns linera.nodes
  "How Jepsen controls LineraDB's nodes. Each is a network namespace that is named after its address."
  (:require [clojure.java [io :as io] [shell :as shell]]
            [clojure.string :as str]
            [jepsen [control :as c] [db :as db] [generator :as gen] [nemesis :as nemesis] [util :as util]]
            [jepsen.control [core :as core] [util :as cu]]))

;; The namespaces share the file system, and the test is their root.
(defrecord Namespace [node]
  core/Remote
  (connect [this spec] (assoc this :node (:host spec)))
  (disconnect! [_])
  (execute! [_ _ {:keys [cmd in] :as action}]
    (merge action (shell/sh "ip" "netns" "exec" node "bash" "-c" (str/replace cmd #"^sudo -k -S -u root " "") :in in)))
  (upload! [_ _ from to _] (io/copy (io/file from) (io/file to)))
  (download! [_ _ from to _] (io/copy (io/file from) (io/file to))))

(defn path [node file] (.getAbsolutePath (io/file "nodes" node file)))

(defn program [test name] (str (:bin test) "/linera-" name))

;; In the current node's namespace.
(def control-plane "http://127.0.0.1:8432")

(defn admin! [test & arguments] (c/exec (program test "admin") arguments :--http control-plane))

(defn request! [route & arguments] (c/exec :curl :-sSf :--max-time 2 arguments (str control-plane route)))

(defn signal! [node signal]
  (c/exec :start-stop-daemon :--stop :--oknodo :--pidfile (path node "pid") signal))

(defrecord Nodes []
  db/DB
  (setup! [this test node]
    (c/exec :mkdir :-p (path node ""))
    (db/start! this test node)
    (util/await-fn #(request! "/ready") {:timeout 120000}))
  (teardown! [this test node]
    (db/kill! this test node)
    (c/exec :rm :-rf (path node "")))

  db/Process
  (start! [_ test node]
    (cu/start-daemon! {:logfile (path node "log") :pidfile (path node "pid") :chdir (path node "")}
                      (program test "node") :--store "store" :--insecure :--chaos :--user "jepsen" :--advertise node
                      :--sql "0.0.0.0:5432" :--rpc "0.0.0.0:7432" :--peers (str/join "," (map #(str % ":7432") (:nodes test)))))
  (kill! [_ _ node] (signal! node [:--retry "KILL/30" :--remove-pidfile]))

  db/Pause
  (pause! [_ _ node] (signal! node [:--signal :STOP]))
  (resume! [_ _ node] (signal! node [:--signal :CONT]))

  db/LogFiles
  (log-files [_ _ node] [(path node "log")]))

;; ---- clocks ----

;; Jepsen's own clock nemesis would set the machine's clock. This one shifts a node's inside its process.
(defn set-clock-offset! [ms]
  (request! "/api/v1/faults" :-X :DELETE)
  (request! "/api/v1/faults" :--json (str "{\"kind\": \"clock-skew\", \"ms\": " ms "}")))

(def clock-nemesis
  (reify
    nemesis/Reflection
    (fs [_] #{:shift-clock})
    nemesis/Nemesis
    (setup! [this _] this)
    (invoke! [_ test {[node ms] :value :as op}]
      (try (c/on-nodes test [node] (fn [_ _] (set-clock-offset! ms)))
           op
           (catch clojure.lang.ExceptionInfo e (assoc op :error (:err (ex-data e)))))) ; the node is down or paused
    (teardown! [_ _])))

;; Two clocks differ by less than the default --max-offset, as the guarantees require.
(def offsets-ms (remove zero? (range -100 101)))

(defn clock-package [{:keys [faults interval]}]
  {:nemesis clock-nemesis
   :perf #{}
   :generator (when (:clock faults)
                (gen/stagger interval (fn [test _] {:type :info :f :shift-clock :value [(rand-nth (:nodes test)) (rand-nth offsets-ms)]})))})
