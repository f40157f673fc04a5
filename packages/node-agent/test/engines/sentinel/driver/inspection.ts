/** A sound deployment of Valkey 9: the primary a:1, its replicas b:1 and c:1, and three Sentinels at port 2. */
const hosts = ["a", "b", "c"]

const server = (host, fields) => ({
  address: `${host}:1`,
  aliases: [],
  answer: {
    summary: {
      version: "Valkey 9.1.0",
      usedBytes: 1,
      keys: 1,
      isReplicating: host === "a" ? undefined : true
    },
    fields: { run_id: host, master_replid: "one", master_repl_offset: "100", aof_enabled: "1", ...fields },
    settings: { "replica-priority": "100", "replica-read-only": "yes" },
    users: ["default"],
    denied: [],
    sentinelUser: { name: "default", lacks: [] }
  }
})

const instance = (address) => ({ address, id: address, flags: [], priority: 100 })

const sentinel = (host) => ({
  address: `${host}:2`,
  aliases: [],
  answer: {
    id: host,
    runId: `sentinel ${host}`,
    version: "Valkey 9.1.0",
    isTilted: false,
    watches: [
      {
        name: "main",
        primary: instance("a:1"),
        epoch: 0,
        quorum: 2,
        downAfterMillis: 30_000,
        replicas: [instance("b:1"), instance("c:1")],
        sentinels: hosts.filter((other) => other !== host).map((other) => instance(`${other}:2`))
      }
    ]
  }
})

export const linkTo = (host) => `ip=${host},port=1,state=online,offset=100,lag=0`

/** `change` gets the servers' answers by host, and the whole inspection. */
export const inspectionWith = (change = (_answers, _inspection) => {}) => {
  const following = { master_host: "a", master_port: "1" }
  const servers = [
    server("a", { slave0: linkTo("b"), slave1: linkTo("c") }),
    server("b", following),
    server("c", following)
  ]
  const inspection = { servers, sentinels: hosts.map(sentinel) }
  change(Object.fromEntries(hosts.map((host, index) => [host, servers[index].answer])), inspection)
  return inspection
}
