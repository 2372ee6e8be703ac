(ns linera.owners
  "List appends in three tables whose keys begin with an owner, and in a small table that every node reads. The cluster finds a family and caches
  the small table. The owners in use keep changing, so the allocator keeps splitting, moving and merging the family's ranges."
  (:require [jepsen [checker :as checker] [control :as c] [generator :as gen] [nemesis :as nemesis]]
            [linera [nodes :as nodes] [workloads :refer [append-op append-test connect read-list rows with-client]]]))

(def tables 3)
(def owners 30)
(def owners-per-node 2)
(def shared-lists 8)

;; The allocator acts within seconds, under a light load, and although the nodes share a machine.
(def settings
  {"range.load_window_ms" 400 "range.busy_cpu_us" 2000 "range.keep_splits_ms" 0 "range.split_by_load" 2})

;; ---- the client; a key is [owner id], and the owner of the small table's lists is :shared ----

(defn create-tables! [conn test]
  (rows conn "create table shared (id int8 primary key, list text)")
  (dotimes [i tables]
    (rows conn (str "create table owned_" i " (owner int8, id int8, alias int8, list text, primary key (owner, id))"))
    (rows conn (str "create index on owned_" i " (owner, alias)")))
  (c/on-nodes test [(first (:nodes test))]
              (fn [_ _] (doseq [[name value] settings] (nodes/admin! test :settings :set name value)))))

(def or-append " do update set list = t.list || ',' || excluded.list")

(defn read-key [conn [owner id]]
  (if (= owner :shared)
    (read-list conn "select list from shared where id = ?" id)
    (read-list conn (str "select list from owned_" (mod id tables) " where owner = ? and " (rand-nth ["id" "alias"]) " = ?") owner id)))

(defn append-to-key! [conn [owner id] v]
  (if (= owner :shared)
    (rows conn (str "insert into shared as t values (?, ?) on conflict (id)" or-append) id (str v))
    (rows conn (str "insert into owned_" (mod id tables) " as t values (?, ?, ?, ?) on conflict (owner, id)" or-append) owner id id (str v))))

(defn run-step [conn [f k v]]
  (case f
    :r [f k (read-key conn k)]
    :append (do (append-to-key! conn k v) [f k v])))

;; ---- the generator ----

;; Every 15 seconds, half of the owners in use fall idle, and the others get their clients at other nodes.
(defn owner-at [test time node]
  (let [shift (quot (* owners-per-node (count (:nodes test))) 2)]
    (mod (+ (* shift (quot time 15000000000)) (* owners-per-node node) (rand-int owners-per-node)) owners)))

;; The row cache gives up a table that is written more than twice a second.
(defn shared-step [test last-value]
  (let [k [:shared (rand-int shared-lists)]]
    (if (< (rand) (/ 0.5 (:rate test))) [:append k (swap! last-value inc)] [:r k nil])))

;; One step in 16 uses an owner of any node. Three transactions in four also use the small table.
(defn assign-owners [last-value test {:keys [time process] :as op}]
  (let [node-count (count (:nodes test))
        home (owner-at test time (mod process node-count))
        steps (for [[f id v] (:value op)]
                [f [(if (zero? (rand-int 16)) (owner-at test time (rand-int node-count)) home) id] v])
        [before after] (split-at (rand-int (inc (count steps))) steps)]
    (assoc op :value (vec (concat before (when (pos? (rand-int 4)) [(shared-step test last-value)]) after)))))

;; ---- evidence that the test has reached these mechanisms ----

;; Only a family causes a range to have several spans. Range 1 keeps the keys between the members.
(defn family-ranges [node]
  (with-open [conn (connect node)]
    (into (sorted-map)
          (map (juxt :id (juxt :leaseholder :nodes)))
          (rows conn "select id, min(leaseholder) leaseholder, min(nodes::text) nodes from linera_catalog.ranges
                      where table_name like 'owned%' and id > 1 group by id having count(distinct start_key) > 1"))))

(defn cache-reads [test node]
  (let [metrics (get (c/on-nodes test [node] (fn [_ _] (nodes/request! "/metrics"))) node)]
    (parse-long (second (re-find #"\nlinera_row_cache_reads_total (\d+)" metrics)))))

(def observer
  (reify
    nemesis/Reflection
    (fs [_] #{:observe})
    nemesis/Nemesis
    (setup! [this _] this)
    (invoke! [_ test op]
      (let [node (rand-nth (:nodes test))]
        (try (assoc op :value {:node node :cache-reads (cache-reads test node) :ranges (family-ranges node)})
             (catch Exception e (assoc op :error (ex-message e)))))) ; the node is down, paused or cut off
    (teardown! [_ _])))

;; How often one part of a range's [leaseholder nodes] differs from the range's previous observation.
(defn count-changes [layouts part]
  (->> (group-by key (apply concat layouts))
       vals
       (map #(dec (count (dedupe (keep (comp part val) %)))))
       (filter pos?)
       (reduce +)))

;; The counts miss what happens between two observations. Range ids are never reused, and a node's counter starts at zero with its process.
(def coverage
  (reify checker/Checker
    (check [_ _ history _]
      (let [observations (keep #(when (= :observe (:f %)) (:value %)) history)
            layouts (map :ranges observations)
            ids (set (mapcat keys layouts))
            counts {:family-ranges (count ids)
                    :splits (max 0 (dec (count ids)))
                    :merges (count (remove (set (keys (last layouts))) ids))
                    :lease-changes (count-changes layouts first)
                    :replica-changes (count-changes layouts second)
                    :cache-reads (->> (group-by :node observations) vals (map #(apply max (map :cache-reads %))) (reduce +))}]
        (assoc counts :valid? (every? pos? (vals counts)))))))

(defn workload [options]
  (let [appends (append-test options {:key-dist :uniform :key-count (* 2 tables) :max-writes-per-key 256})]
    (with-client create-tables! (partial append-op run-step)
      {:generator (gen/map (partial assign-owners (atom 0) options) (:generator appends))
       :checker (checker/compose {:appends (:checker appends) :coverage coverage})
       :packages [{:nemesis observer :perf #{} :generator (gen/delay 2 (repeat {:type :info :f :observe}))}]})))
