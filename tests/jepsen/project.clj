(defproject linera-jepsen "0.1.0"
  :description "A Jepsen test of LineraDB. It has never run: see README.md."
  :dependencies [[org.clojure/clojure "1.12.4"]
                 [jepsen "0.3.11"]
                 [com.github.seancorfield/next.jdbc "1.3.939"]
                 [org.postgresql/postgresql "42.7.3"]]
  :jvm-opts ["-Djava.awt.headless=true"]
  :main linera.jepsen)
