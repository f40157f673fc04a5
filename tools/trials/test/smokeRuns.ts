/**
 * The smallest real run of each `trial:*` script. `runs` has its arguments, what it must print, and the engines that it
 * needs. `testedIn` names a directory whose nightly test already takes the trial to its verdict.
 */
export const smokeRuns = {
  "trial:alerts": { testedIn: "alerts" },
  "trial:deployments": {
    testedIn: "deployments",
    runs: [
      ["--engine etcd --with administrator --steps transfer", /^etcd 0 .*: ok; 1 commands/m, ["etcd"]],
      ["--engine rqlite --with mutual-tls --steps transfer", /^rqlite 0 .*: ok; 1 commands/m, ["rqlite"]],
      ["--engine nats --with tls --steps check", /^nats 0 .*: ok; 1 commands/m, ["nats"]],
      ["--engine cluster --with stock --steps check", /^cluster 0 .*: ok; 1 commands/m, ["valkey"]]
    ]
  },
  "trial:diagnosis": { testedIn: "diagnosis" },
  "trial:election": {
    testedIn: "election/redis",
    runs: [["--rounds 4 --stop 2", /^\| etcd key +\| [1-9]/m, ["etcd"]]]
  },
  "trial:etcd": { testedIn: "placement" },
  "trial:nats": { runs: [["--scenario distant-triple --quick --before 1 --after 2", /\| held/, ["nats"]]] },
  "trial:rqlite": { runs: [["--scenario distant-triple --quick --before 1 --after 2", /\| held/, ["rqlite"]]] },
  "trial:reads": {
    runs: [
      ["--engine rqlite --part faults --only cut.off", /^\| reads.run +\| 2.0 s/m, ["rqlite", "haproxy"]],
      ["--engine etcd --part restarts --only third", /^strong: [1-9]\d* reads served, 0 too old/m, ["etcd"]]
    ]
  },
  "trial:replace": { runs: [["etcd", /^1 of 1 engines passed/m, ["etcd"]]] },
  "trial:replicas": {
    testedIn: "replicas",
    runs: [
      [
        "--built-in --unattended --confined --engine rqlite --seed 1 --steps restartAgents",
        /^rqlite 1: passed/m,
        ["rqlite", "bubblewrap"]
      ]
    ]
  },
  "trial:restart": {
    testedIn: "restart",
    runs: [["--handovers 1 handovers", /Coterie +\| healthy +\| 1 of 1/, ["redis", "redis8", "valkey"]]]
  },
  "trial:shards": { testedIn: "shards" },
  "trial:stores": { testedIn: "stores" },
  "trial:valkey": {
    testedIn: "valkey/chaos",
    runs: [[["--scenario", "source killed in a move"], /^\| source killed in a move/m, ["valkey"]]]
  }
}
