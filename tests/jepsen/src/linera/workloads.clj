(ns linera.workloads
  "The client. Each operation is one transaction, and returns what to merge into the operation."
  (:require [clojure.string :as str]
            [jepsen [client :as client] [control :as c] [independent :as independent]]
            [jepsen.tests [bank :as bank] [linearizable-register :as register]]
            [jepsen.tests.cycle.append :as append]
            [linera.nodes :as nodes]
            [next.jdbc :as jdbc]
            [next.jdbc.result-set :as rs])
  (:import (java.sql Connection SQLException)))

;; What docs/reference/correctness.md promises. Registers and the bank's total hold at every level.
(def levels
  {"serializable"    {:jdbc Connection/TRANSACTION_SERIALIZABLE :model :serializable}
   "repeatable-read" {:jdbc Connection/TRANSACTION_REPEATABLE_READ :model :snapshot-isolation}
   "read-committed"  {:jdbc Connection/TRANSACTION_READ_COMMITTED :model :read-committed}})

;; Consecutive keys are in different ranges.
(def ranges 5)
(def range-size 1000000000)
(defn id [k] (+ (* (mod k ranges) range-size) k))

(defn rows [conn & statement]
  (jdbc/execute! conn (vec statement) {:builder-fn rs/as-unqualified-maps}))

(defn changes-a-row? [conn & statement]
  (= 1 (:next.jdbc/update-count (first (apply rows conn statement)))))

(defn read-list [conn & statement]
  (some-> (apply rows conn statement) first :list (str/split #",") (->> (mapv parse-long))))

(defn append-step [conn [f k v]]
  (case f
    :r [f k (read-list conn "select list from data where id = ?" (id k))]
    :append (do (rows conn "insert into data (id, list) values (?, ?) on conflict (id) do update set list = data.list || ',' || excluded.list"
                      (id k) (str v))
                [f k v])))

;; A single statement commits implicitly, which takes other paths in the server.
(defn append-op [run-step conn {steps :value}]
  {:value (if (next steps)
            (jdbc/with-transaction [tx conn] (mapv #(run-step tx %) steps))
            [(run-step conn (first steps))])})

(defn register-op [conn {f :f [k v] :value}]
  (case f
    :read {:value (independent/tuple k (:n (first (rows conn "select n from data where id = ?" (id k)))))}
    :write (do (rows conn "insert into data (id, n) values (?, ?) on conflict (id) do update set n = excluded.n" (id k) v) {})
    :cas (when-not (changes-a-row? conn "update data set n = ? where id = ? and n = ?" (second v) (id k) (first v))
           {:type :fail})))

(defn bank-op [conn {f :f {:keys [from to amount]} :value}]
  (case f
    :read {:value (into (sorted-map) (map (juxt #(mod (:id %) range-size) :n)) (rows conn "select id, n from data"))}
    :transfer (jdbc/with-transaction [tx conn]
                (if (changes-a-row? tx "update data set n = n - ? where id = ? and n >= ?" amount (id from) amount)
                  (do (rows tx "update data set n = n + ? where id = ?" amount (id to)) {})
                  {:type :fail}))))

(defn create-table! [conn test]
  (rows conn "create table data (id int8 primary key, n int8, list text)")
  (doseq [k (:accounts test)]
    (rows conn "insert into data (id, n) values (?, ?)" (id k) (if (= k (first (:accounts test))) (:total-amount test) 0)))
  (c/on-nodes test [(first (:nodes test))]
              (fn [_ _] (doseq [i (range 1 ranges)] (nodes/admin! test :range :split "defaultdb.public.data" (* i range-size))))))

;; The pause keeps the clients of a dead node from using up the rate.
(defn connect ^Connection [node]
  (try (jdbc/get-connection (str "jdbc:postgresql://" node "/defaultdb?user=jepsen&loginTimeout=3&socketTimeout=10"))
       (catch SQLException e (Thread/sleep 500) (throw e))))

(defrecord Client [create! operate node ^Connection conn]
  client/Client
  (open! [this test node]
    (let [conn (connect node)]
      (.setTransactionIsolation conn (:jdbc (levels (:isolation test))))
      (assoc this :node node :conn conn)))
  (setup! [_ test] (when (= node (first (:nodes test))) (create! conn test)))
  ;; After any other error the outcome is unknown, and Jepsen opens a new client.
  (invoke! [_ _ op]
    (try (merge op {:type :ok} (operate conn op))
         (catch SQLException e
           (assoc op :type (if (#{"40001" "40P01"} (.getSQLState e)) :fail :info) :error [(.getSQLState e) (.getMessage e)]))
         (catch clojure.lang.ExceptionInfo e ; the rollback failed too
           (assoc op :type :info :error [(some-> ^SQLException (:handling (ex-data e)) .getSQLState) (ex-message e)]))))
  (teardown! [_ _])
  (close! [_ _] (.close conn)))

(defn with-client
  ([operate workload] (with-client create-table! operate workload))
  ([create! operate workload] (assoc workload :client (->Client create! operate nil nil))))

(defn append-test [options more]
  (append/test (merge {:key-count 10 :max-txn-length 4 :cycle-search-timeout 60000
                       :consistency-models [(:model (levels (:isolation options)))]}
                      more)))

(def workloads
  {"append"   #(with-client (partial append-op append-step) (append-test % {}))
   "register" #(with-client register-op (register/test {:nodes (:nodes %) :per-key-limit 100}))
   "bank"     (fn [_] (with-client bank-op (bank/test)))})
