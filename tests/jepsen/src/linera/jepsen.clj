(ns linera.jepsen
  "Append, register and bank against LineraDB at SERIALIZABLE. This has never run: see README.md."
  (:require [clojure.string :as str]
            [jepsen [cli :as cli] [client :as client] [control :as c] [db :as db]
             [generator :as gen] [independent :as independent] [tests :as tests]]
            [jepsen.control.util :as cu]
            [jepsen.nemesis.combined :as nemesis]
            [jepsen.os.debian :as debian]
            [jepsen.tests [bank :as bank] [linearizable-register :as register]]
            [jepsen.tests.cycle.append :as append]
            [next.jdbc :as jdbc]
            [next.jdbc.result-set :as rs])
  (:import (java.sql Connection SQLException)))

;; ---- nodes ----

(def dir "/var/tmp/linera-jepsen")
(def log-file (str dir "/log"))
(def pid-file (str dir "/pid"))

(defrecord Nodes []
  db/DB
  (setup! [this test node]
    (c/su (c/upload (:package test) "/tmp/linera.deb")
          (c/exec :apt-get :install :-y "/tmp/linera.deb")
          (c/exec :mkdir :-p dir))
    (db/start! this test node)
    (c/exec :timeout 120 :sh :-c "until curl -sf http://127.0.0.1:8432/ready; do sleep 1; done"))
  (teardown! [this test node]
    (db/kill! this test node)
    (c/su (c/exec :rm :-rf dir)))

  db/Process
  (start! [_ test node]
    (c/su (cu/start-daemon! {:logfile log-file :pidfile pid-file :chdir dir}
                            "/usr/bin/linera-node" :--store "store" :--insecure :--user "jepsen" :--advertise node
                            :--sql "0.0.0.0:5432" :--rpc "0.0.0.0:7432" :--expect (count (:nodes test))
                            :--join (str/join "," (map #(str % ":7432") (:nodes test))))))
  (kill! [_ _ _] (c/su (cu/stop-daemon! pid-file)))

  db/Pause
  (pause! [_ _ _] (c/su (c/exec :sh :-c (str "kill -STOP $(cat " pid-file ") || true"))))
  (resume! [_ _ _] (c/su (c/exec :sh :-c (str "kill -CONT $(cat " pid-file ") || true"))))

  db/LogFiles
  (log-files [_ _ _] [log-file]))

;; ---- workloads: each operation is one transaction, and returns what to merge into the operation ----

(defn rows [tx & statement]
  (jdbc/execute! tx (vec statement) {:builder-fn rs/as-unqualified-maps}))

(defn changes-a-row? [tx & statement]
  (= 1 (:next.jdbc/update-count (jdbc/execute-one! tx (vec statement)))))

(defn append-step [tx [f k v]]
  (case f
    :r [f k (some-> (rows tx "select list from lists where id = ?" k) first :list (str/split #",") (->> (mapv parse-long)))]
    :append (do (rows tx "insert into lists values (?, ?) on conflict (id) do update set list = lists.list || ',' || excluded.list" k (str v))
                [f k v])))

(defn append-op [tx op]
  {:value (mapv #(append-step tx %) (:value op))})

(defn register-op [tx {f :f [k v] :value}]
  (case f
    :read {:value (independent/tuple k (:n (first (rows tx "select n from numbers where id = ?" k))))}
    :write (do (rows tx "insert into numbers values (?, ?) on conflict (id) do update set n = excluded.n" k v) {})
    :cas (when-not (changes-a-row? tx "update numbers set n = ? where id = ? and n = ?" (second v) k (first v))
           {:type :fail})))

(defn bank-op [tx {f :f {:keys [from to amount]} :value}]
  (case f
    :read {:value (into (sorted-map) (map (juxt :id :n)) (rows tx "select id, n from accounts"))}
    :transfer (if (changes-a-row? tx "update accounts set n = n - ? where id = ? and n >= ?" amount from amount)
                (do (rows tx "update accounts set n = n + ? where id = ?" amount to) {})
                {:type :fail})))

(def workloads
  {"append"   [append-op (fn [_] (append/test {:consistency-models [:serializable]}))]
   "register" [register-op (fn [options] (register/test {:nodes (:nodes options)}))]
   "bank"     [bank-op (fn [_] (bank/test))]})

(defn make-tables [conn test]
  (rows conn "create table if not exists lists (id int8 primary key, list text)")
  (doseq [table ["numbers" "accounts"]]
    (rows conn (str "create table if not exists " table " (id int8 primary key, n int8)")))
  (doseq [id (:accounts test)]
    (rows conn "insert into accounts values (?, ?) on conflict do nothing" id (if (= id (first (:accounts test))) (:total-amount test) 0))))

(defrecord Client [operate ^Connection conn]
  client/Client
  (open! [this _ node]
    (assoc this :conn (jdbc/get-connection (str "jdbc:postgresql://" node ":5432/defaultdb?user=jepsen&socketTimeout=15"))))
  (setup! [_ test] (locking workloads (make-tables conn test)))
  ;; Only 40001 and 40P01 count as failures. After any other error the outcome is unknown, and Jepsen opens a new client.
  (invoke! [_ _ op]
    (try (jdbc/with-transaction [tx conn {:isolation :serializable}]
           (merge op {:type :ok} (operate tx op)))
         (catch SQLException e
           (assoc op :type (if (#{"40001" "40P01"} (.getSQLState e)) :fail :info) :error (.getMessage e)))))
  (teardown! [_ _])
  (close! [_ _] (.close conn)))

;; ---- the test ----

(defn linera-test [options]
  (let [[operate make] (workloads (:workload options))
        workload (make options)
        nodes (->Nodes)
        wanted {:db nodes :faults #{:kill :pause :partition} :interval 10
                :kill {:targets [:one :all]} :pause {:targets [:one]} :partition {:targets [:one :majority :majorities-ring]}}
        faults (nemesis/compose-packages [(nemesis/partition-package wanted) (nemesis/db-package wanted)])]
    (merge tests/noop-test options workload
           {:name (str "linera " (:workload options))
            :os debian/os
            :db nodes
            :client (->Client operate nil)
            :nemesis (:nemesis faults)
            :generator (->> (:generator workload)
                            (gen/stagger 1/200)
                            (gen/nemesis (:generator faults))
                            (gen/time-limit (:time-limit options)))})))

(defn -main [& arguments]
  (cli/run! (cli/single-test-cmd {:test-fn linera-test
                                  :opt-spec [[nil "--package FILE" "What make deb has built." :missing "--package is missing"]
                                             [nil "--workload NAME" "append, register or bank." :default "append"
                                              :validate [workloads "append, register or bank"]]]})
            arguments))
