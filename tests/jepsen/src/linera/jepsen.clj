(ns linera.jepsen
  "Combines a workload, an isolation level and faults into a test. The script `run` starts it."
  (:require [jepsen [checker :as checker] [cli :as cli] [generator :as gen] [tests :as tests]]
            [jepsen.nemesis.combined :as combined]
            [linera [nodes :as nodes] [owners :as owners] [workloads :as simple :refer [levels]]]))

(def workloads (assoc simple/workloads "owners" owners/workload))

(def all-faults #{:kill :pause :partition :clock})

(defn faults-package [db options own-packages]
  (let [wanted {:db db :faults (:faults options) :interval 10
                :kill {:targets [:one :minority :all]} :pause {:targets [:one :minority]}
                :partition {:targets [:one :majority :majorities-ring]}}]
    (combined/compose-packages (concat (map #(% wanted) [combined/partition-package combined/db-package nodes/clock-package])
                                       own-packages))))

(defn linera-test [options]
  (let [workload ((workloads (:workload options)) options)
        db (nodes/->Nodes)
        faults (faults-package db options (:packages workload))]
    (merge tests/noop-test options (dissoc workload :packages)
           {:name (str (:workload options) "-" (:isolation options))
            :remote (nodes/->Namespace nil)
            :db db
            :nemesis (:nemesis faults)
            :plot {:nemeses (:perf faults)}
            :checker (checker/compose {:workload (:checker workload)
                                       :stats (checker/stats)
                                       :exceptions (checker/unhandled-exceptions)
                                       :perf (checker/perf)})
            ;; The clients go on after the faults, so that they read the last writes.
            :generator (->> (:generator workload)
                            (gen/stagger (/ (:rate options)))
                            (gen/nemesis [(gen/time-limit (:time-limit options) (:generator faults)) (:final-generator faults)])
                            (gen/time-limit (+ (:time-limit options) 15)))})))

(def options
  [[nil "--bin DIR" "The folder with LineraDB's programs."]
   [nil "--workload NAME" "The workload." :default "append" :validate [workloads (cli/one-of workloads)]]
   [nil "--isolation LEVEL" "The isolation level." :default "serializable" :validate [levels (cli/one-of levels)]]
   [nil "--faults LIST" "The faults, separated by commas." :default all-faults
    :parse-fn #(set (map keyword (re-seq #"[^,]+" %))) :validate [#(every? all-faults %) (cli/one-of all-faults)]]
   [nil "--rate N" "Operations per second, at most." :default 200 :parse-fn parse-long]])

(defn -main [& arguments]
  (cli/run! (cli/single-test-cmd {:test-fn linera-test :opt-spec options}) arguments))
