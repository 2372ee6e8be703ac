(defproject linera-jepsen "0.1.0"
  :description "The dependencies of LineraDB's Jepsen test; see README.md."
  :dependencies [[org.clojure/clojure "1.11.1"]
                 [jepsen "0.2.7"]
                 [com.github.seancorfield/next.jdbc "1.3.925"]
                 [org.postgresql/postgresql "42.5.5"]])
