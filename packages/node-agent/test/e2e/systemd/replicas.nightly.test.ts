/** Three agents with `replicas.host`, each under the shipped unit and a real systemd. */
import { cpSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { locate, requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"

import { eventually } from "../AgentProcess.ts"
import { builtExecutable } from "../executable/builtExecutable.ts"
import { bootSystemd } from "./Systemd.ts"

const suite = "replicas under systemd"
const canBoot =
  ["systemd", "etcd", "etcdctl"].every((engine) => requireEngine(engine, suite).available) &&
  requireCapability("network-namespaces", suite).available

const unit = readFileSync(join(import.meta.dirname, "../../../../../deploy/systemd/coterie.service"), "utf8")
const numbers = [1, 2, 3]
const peers = numbers.map((number) => `{ id: n${number}, address: "127.0.0.${number}:7481" }`)

const configuration = (number) => `
cluster: unit
node: { id: n${number} }
api: { ops: "127.0.0.${number}:7480" }
peer: { listen: "127.0.0.${number}:7481" }
membership: { mode: swim, keys_file: swim.keys, peers: [${peers.join(", ")}] }
backend: { kind: etcd }
drain: { readinessDelay: 0s }
replicas:
  mode: act
  interval: 300ms
  host: { directory: /var/lib/coterie/replicas-${number} }
  profiles: { default: { flags: [--host-whitelist=*] } }
`

const files = Object.fromEntries(
  numbers.flatMap((number) => [
    [`etc/coterie/n${number}.yaml`, configuration(number)],
    [`units/n${number}.service`, unit.replace("coterie.yaml", `n${number}.yaml`)]
  ])
)

it.skipIf(!canBoot)(
  "replicas and their ports outlive their agents, and come back with them",
  { timeout: 300_000 },
  async () => {
    const executable = await builtExecutable()
    const { shell } = await bootSystemd(files, (root) => {
      cpSync(executable, join(root, "bin/coterie"))
      for (const name of ["etcd", "etcdctl"]) cpSync(locate(name), join(root, "bin", name), { dereference: true })
    })
    const must = async (line) => {
      const { code, output } = await shell(line)
      if (code !== 0) assert.fail(`${line}: ${output}\n${(await shell("journalctl -n 15 -o cat")).output}`)
      return output
    }
    const soon = (line) => eventually(() => must(line), Boolean)
    const replicaPids = () => must("grep -lxE 'etcd|coterie-forward' /proc/[0-9]*/comm | cut -d/ -f3")

    await must("cd /etc/coterie && umask 077 && coterie keyring generate > swim.keys && chown coterie swim.keys")
    await must("systemctl start n1 n2 n3")
    await soon("coterie group create acme --detach")
    await must("coterie group create acme")
    const endpoints = await must("coterie group address acme")
    assert.sameMembers(endpoints.match(/127[\d.]+/g), ["127.0.0.1", "127.0.0.2", "127.0.0.3"])
    const etcdctl = `etcdctl --endpoints ${endpoints}`
    const pids = await replicaPids()
    assert.lengthOf(pids.split("\n"), 6)

    await must("systemctl stop n1 && systemctl restart n2 && systemctl kill --kill-who=main --signal KILL n3")
    await must(`${etcdctl} put answer 42 && ${etcdctl} endpoint health`)
    await must("systemctl start n1")
    await soon("coterie group show acme | grep '3 of 3'")
    assert.strictEqual(await replicaPids(), pids)

    await must("sed -i 's/whitelist=\\*/whitelist=secret/' /etc/coterie/n1.yaml")
    assert.include(await must("coterie reload"), "replicas.profiles.default.flags: changed")
    await must("! journalctl -o cat --unit n1 | grep whitelist")

    await must("systemctl stop n1 && systemctl kill n1")
    await soon("test $(grep -lx etcd /proc/[0-9]*/comm | wc -l) = 2 && echo ended")
    await must("systemctl start n1")
    const own = endpoints.split(",").find((url) => url.includes("127.0.0.1"))
    await soon(`etcdctl --endpoints ${own} get answer | grep 42`)
    await must("grep -lz -- '^--host-whitelist=secret$' /proc/[0-9]*/cmdline")
  }
)
