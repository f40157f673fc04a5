/**
 * Types the commands of the guide to tenants, under the units that `init` writes. A quiet tenant writes throughout,
 * while the other misbehaves.
 */
import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { eventually } from "../AgentProcess.ts"
import { openSite, sectionsOf } from "./site.ts"

const suite = "the guide to tenants"
const gates = [
  requireCapability("network-namespaces", suite),
  ...["systemd", "etcd", "etcdctl", "etcdutl", "rqlite", "bubblewrap"].map((engine) => requireEngine(engine, suite))
]

/** The commands of a section, each with the output that the page shows, without those for the other engine. */
const blocksOf = (page, title, engine) => {
  const parts = sectionsOf(page)
    .find((section) => section.title === title)
    .text.split(/^### /m)
  const text = parts.filter((part, index) => index === 0 || part.startsWith(`On ${engine}`)).join("")
  return [...text.matchAll(/^```sh\n(.*?)^```\n(?:\n```text\n(.*?)^```)?/gms)]
}

const curl = (holder) => `curl -sS -m 10 --cacert ca.pem --cert ${holder}.pem --key ${holder}.key`
const etcdctl = (holder, group) =>
  `etcdctl --command-timeout 10s --endpoints $${group} --cert ${holder}.pem --key ${holder}.key`
const execute = (holder, group, sql) => `${curl(holder)} --json '["${sql}"]' \${${group}%%,*}/db/execute`

const engines = {
  etcd: {
    write: (holder, group) => `${etcdctl(holder, group)} put key value`,
    written: /^OK$/,
    fill: `for i in $(seq 40); do head -c 700000 /dev/urandom | base64 | ${etcdctl("globex/app", "globex")} put big$i || break; done`,
    isFull: /NOSPACE|etcd\.noSpace/,
    mischief: [
      "member add stranger --learner --peer-urls https://10.0.0.4:9",
      "user add root:secret",
      "user grant-role root root",
      "auth enable",
      "--user root:secret user delete coterie"
    ].map((words) => `${etcdctl("globex-next/app", "globex")} ${words}`)
  },
  rqlite: {
    write: (holder, group) => `${execute(holder, group, "CREATE TABLE IF NOT EXISTS t (k)")}; echo`,
    written: /^{"results":(?!.*error)/,
    fill: `for i in $(seq 12); do ${execute("globex/app", "globex", "INSERT INTO notes VALUES (zeroblob(2000000))")} || break; done; echo`,
    isFull: /globex is suspended/,
    mischief: [
      `${curl("globex-next/app")} -X DELETE --json "{\\"id\\": \\"$(coterie group show globex | grep -o '^n3\\.\\w*')\\"}" \${globex%%,*}/remove`
    ]
  }
}

it.skipIf(gates.some(({ available }) => !available)).each(["etcd", "rqlite"])(
  "the guide to tenants works as typed on %s, and no write of a quiet tenant fails",
  async (engine) => {
    const { type } = await openSite(engine, 3)
    const { fill, isFull, mischief, write, written } = engines[engine]
    const run = async (commands, shown = "") => {
      const works = (output) => !output.includes("FAILED: ") && output.includes(shown)
      const output = await eventually(
        () => type(`${commands}\n`),
        (one) => works(one) || !commands.startsWith("coterie replicas")
      )
      assert.isTrue(works(output), `${commands}\n${output}`)
      return output
    }
    const follow = async (title) => {
      for (const [, commands, shown] of blocksOf("tenants", title, engine)) await run(commands, shown)
    }
    const opens = async (holder, group) => written.test((await type(`${write(holder, group)}\n`)).trim())

    const [init, start] = blocksOf("platform", "Start the agents")
    await run(init[1].replace("etcd", engine))
    await run(start[1])
    await run("coterie replicas | grep -c ' up '", "3\n")
    await follow("Add two tenants")
    await run(
      "unset ETCDCTL_CERT ETCDCTL_KEY; globex=$(coterie group address globex); initech=$(coterie group address initech)"
    )
    await run(`while [ ! -e enough ]; do ${write("initech/app", "initech")}; sleep 0.5; done >writes.log 2>&1 &`)
    assert.deepStrictEqual(
      [await opens("globex/app", "globex"), await opens("globex/app", "initech"), await opens("initech/app", "globex")],
      [true, false, false]
    )
    for (const url of ["${globex%%,*}/status", "${globex%%,*}/version", "https://10.0.0.1:7480/v1/groups"])
      await run(`curl -sf -m 10 --cacert ca.pem ${url} || echo refused`, "refused")
    await run("ssh root@10.0.0.1 'ps -eo user=,comm=' | grep -E 'etcd|rqlited' | grep -c coterie", "2\n")

    await type(`${fill}\n`)
    await eventually(
      () => type("coterie group show globex\n"),
      (output) => isFull.test(output)
    )
    await follow("Watch a tenant")
    await eventually(() => opens("globex/app", "globex"), Boolean)

    await follow("Replace a tenant's CA")
    assert.deepStrictEqual(
      [await opens("globex-next/app", "globex"), await opens("globex/app", "globex")],
      [true, false]
    )
    for (const command of mischief) await run(command)
    await run("coterie group backup initech")
    await follow("Remove a tenant")

    const writes = (await type("touch enough; wait; cat writes.log\n")).trim().split("\n")
    assert.isAbove(writes.length, 20)
    assert.isEmpty(writes.filter((line) => !written.test(line)))
  },
  900_000
)
