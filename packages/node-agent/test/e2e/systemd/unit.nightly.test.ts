/** deploy/systemd/coterie.service under a real systemd, beside a real etcd. */
import { spawnSync } from "node:child_process"
import { chmodSync, cpSync, readFileSync } from "node:fs"
import { join } from "node:path"

import { locate, requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, beforeAll, beforeEach, describe, it } from "@effect/vitest"

import { eventually } from "../AgentProcess.ts"
import { builtExecutable } from "../executable/builtExecutable.ts"
import { bootSystemd, type Shell } from "./Systemd.ts"

const suite = "the systemd unit"
const unitFile = join(import.meta.dirname, "../../../../../deploy/systemd/coterie.service")
const unit = readFileSync(unitFile, "utf8")
const haveSystemd = requireEngine("systemd", suite).available
const canBoot =
  haveSystemd && requireEngine("etcd", suite).available && requireCapability("network-namespaces", suite).available

const endpoint = "--endpoint 127.0.0.1:7470"
const configuration = `
cluster: unit
node: { id: n1 }
api: { ops: "127.0.0.1:7470" }
membership: { mode: swim, keys_file: swim.keys, peers: [{ id: n1 }] }
backend: { kind: etcd, url: "http://localhost:2379" }
drain: { readinessDelay: 0s }
`

const leadPage = readFileSync(join(import.meta.dirname, "../../../../../docs/developers/leader.md"), "utf8")

const files = {
  "units/mailer.service": (/^```ini\n([^]*?)^```/m.exec(leadPage)?.[1] ?? "").replace(
    "User=mailer",
    "User=coterie\nStateDirectory=mailer"
  ),
  "etc/mailer.env": "COTERIE_STORE=sqlite:/var/lib/mailer/lease.db\n",
  "opt/mailer/send-mail": `#!/bin/sh
exec >>/var/lib/mailer/log
trap "echo reloads" HUP; trap 'echo stops; left=3' TERM; echo runs
while [ "$left" != 0 ]; do sleep 0.1; [ -n "$left" ] && left=$((left - 1)); done
exit 0`,
  "etc/coterie/original.yaml": configuration,
  "units/coterie.service": unit,
  "units/etcd.service": "[Service]\nType=notify\nExecStart=/opt/etcd --data-dir /var/lib/etcd\n",
  // The console is a command of its own. It needs WebAssembly and a child process.
  "units/console.service": `${unit}
[Service]
Type=oneshot
Restart=no
RestartForceExitStatus=
Environment=XDG_CACHE_HOME=/tmp
ExecStart=
ExecStart=/usr/bin/env coterie sql ${endpoint} --timeout 100s --csv -c "SELECT 'found ' || count(*) FROM members"`
}

/** The executable and etcd, where the manual puts them. */
const install = (executable: string) => (root: string) => {
  cpSync(executable, join(root, "bin/coterie"))
  chmodSync(join(root, "opt/mailer/send-mail"), 0o755)
  cpSync(locate("etcd") ?? "", join(root, "opt/etcd"), { dereference: true })
}

it.skipIf(!haveSystemd)("passes systemd-analyze verify", () => {
  const { status, stderr } = spawnSync(locate("systemd") ?? "", ["verify", unitFile], { encoding: "utf8" })
  assert.strictEqual(status, 0, stderr)
  // An unknown key is only a warning.
  assert.notInclude(stderr, "coterie.service")
})

describe.skipIf(!canBoot)("the unit under a real systemd", () => {
  let shell: Shell
  const fail = async (what: string) =>
    assert.fail(`${what}\n${(await shell("journalctl -n 15 -o cat --unit coterie --unit console")).output}`)
  const must = async (line: string) => {
    const { code, output } = await shell(line)
    if (code !== 0) await fail(`${line}: ${output}`)
    return output
  }
  const shows = (line: string, pattern: RegExp) =>
    eventually(
      () => shell(line),
      ({ output }) => pattern.test(output)
    ).catch((error: unknown) => fail(`${line}: ${String(error)}`))
  const property = (name: string) => must(`systemctl show coterie --value -p ${name}`)
  const isWell = () => shows(`coterie status ${endpoint} --json`, /"status": ?"ok"/)
  const reloadToAct = async () => {
    await must("echo 'locality: { mode: act }' >> /etc/coterie/coterie.yaml && systemctl reload coterie")
    await shows(`coterie groups ${endpoint} --json`, /"mode": ?"act"/)
  }
  const logOfThisRun = async () => `journalctl -o cat _SYSTEMD_INVOCATION_ID=${await property("InvocationID")}`

  beforeAll(async () => {
    shell = (await bootSystemd(files, install(await builtExecutable()))).shell
    await must("cd /etc/coterie && umask 077 && coterie keyring generate > swim.keys && chown coterie swim.keys")
  }, 240_000)
  beforeEach(async () => {
    await must("cp /etc/coterie/original.yaml /etc/coterie/coterie.yaml && systemctl start etcd coterie")
    await isWell()
  })

  it("runs the agent without privileges, and lets it write only its state", async () => {
    const pid = await property("MainPID")
    assert.match(await must(`cat /proc/${pid}/status`), /Uid:\t900\b.*CapBnd:\t0+\n.*NoNewPrivs:\t1\nSeccomp:\t2/s)
    await shows("ls /var/lib/coterie/unit/n1", /promise\.json/)
    const { output } = await shell(`nsenter --target ${pid} --mount touch /etc/coterie/swim.keys`)
    assert.include(output, "Read-only file system")
  })

  it("does not stop the SQL console", async () => {
    await must("systemctl start console")
    assert.strictEqual(
      await must("systemctl show console --value -p SystemCallFilter"),
      await property("SystemCallFilter")
    )
    await shows("journalctl -o cat --unit console", /found 1/)
  })

  it("reloads the agent without a restart", async () => {
    const pid = await property("MainPID")
    await reloadToAct()
    assert.strictEqual(await property("MainPID"), pid)
  })

  it("the manual's unit for coterie lead gives the command each reload and one SIGTERM", async () => {
    await must("systemctl start mailer")
    await shows("cat /var/lib/mailer/log", /runs/)
    await shows("systemctl reload mailer; cat /var/lib/mailer/log", /reloads/)
    await must("systemctl stop mailer")
    assert.match(await must("cat /var/lib/mailer/log"), /^runs\n(reloads\n)+stops$/)
    assert.strictEqual(await must("systemctl show mailer --value -p Result"), "success")
  })

  it("starts a killed agent again", async () => {
    const pid = await property("MainPID")
    await must("systemctl kill --signal KILL coterie")
    await shows("systemctl show coterie --value -p MainPID", new RegExp(`^(?!${pid}$)[1-9]`))
    await isWell()
    assert.isAbove(Number(await property("NRestarts")), 0)
  })

  it("does not start an agent again whose configuration is wrong", async () => {
    await must("echo 'colour: red' >> /etc/coterie/coterie.yaml && systemctl restart coterie")
    await shows("systemctl is-active coterie", /^failed$/)
    assert.strictEqual(await property("ExecMainStatus"), "9")
    await shows(await logOfThisRun(), /colour/)
  })

  it("drains the agent before its engine stops", async () => {
    const log = await logOfThisRun()
    await must("systemctl restart coterie etcd")
    const time = async (name: string, of: string) =>
      Number(await must(`systemctl show ${name} --value -p ${of}TimestampMonotonic`))
    assert.isAtMost(await time("coterie", "InactiveEnter"), await time("etcd", "ActiveExit"))
    await shows(log, /drain\.done.*agent\.stopped/s)
    await isWell()
  })

  it("takes a secret from LoadCredential", async () => {
    await must(`mkdir -p /run/test/units/coterie.service.d && cd /run/test/units/coterie.service.d &&
      install -m 600 /etc/coterie/swim.keys /etc/keys-of-root &&
      printf '[Service]\nLoadCredential=swim.keys:/etc/keys-of-root\n' > keys.conf &&
      sed -i s,swim.keys,/run/credentials/coterie.service/swim.keys, /etc/coterie/coterie.yaml &&
      systemctl daemon-reload && systemctl restart coterie`)
    await isWell()
    await reloadToAct()
    assert.include(await must("cat /etc/coterie/coterie.yaml"), "/run/credentials/")
  })
})
