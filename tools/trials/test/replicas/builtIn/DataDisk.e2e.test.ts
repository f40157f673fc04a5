/** The trial's power cut, and the commands that only write files. */
import { execFileSync } from "node:child_process"
import fs from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, describe, it, onTestFinished } from "@effect/vitest"

import { DataDisk } from "../../../src/replicas/builtIn/DataDisk.ts"

const suite = "power cuts"
const gates = [requireCapability("root", suite), requireEngine("xfsIo", suite)]
const program = join(import.meta.dirname, "../../../../../packages/node-agent/src/bin.ts")

const newDisk = () => {
  const folder = fs.mkdtempSync(join(tmpdir(), "coterie-power-"))
  const disk = new DataDisk(join(folder, "disk"), 64)
  onTestFinished(() => {
    execFileSync("umount", ["--lazy", disk.path])
    fs.rmSync(folder, { recursive: true })
  })
  const cut = () => {
    disk.cutPower()
    disk.restorePower()
  }
  const files = () =>
    fs
      .globSync(`${disk.path}/**`)
      .filter((path) => fs.statSync(path).isFile())
      .toSorted()
      .map((path) => [path, fs.readFileSync(path, "utf8")])
  return { path: disk.path, cut, files }
}

describe.skipIf(gates.some(({ available }) => !available))("a power cut", () => {
  it("loses only what was not synced", () => {
    const { cut, files, path } = newDisk()
    fs.writeFileSync(`${path}/synced`, "kept", { flush: true })
    fs.writeFileSync(`${path}/unsynced`, "lost")
    cut()
    assert.strictEqual(
      files()
        .map(([, text]) => text)
        .join(""),
      "kept"
    )
  })

  it("keeps what init, cert and token create have reported", () => {
    const { cut, files, path } = newDisk()
    for (const line of [
      "init --platform etcd --tls --node n1=10.0.0.1 --node n2=10.0.0.2 --node n3=10.0.0.3 --folder new/site",
      "cert client app --group acme --folder new/site",
      "token create ci --role viewer --file tokens"
    ]) {
      execFileSync(process.execPath, ["--conditions=@coterie/source", program, ...line.split(" ")], {
        cwd: path,
        stdio: "pipe"
      })
      const written = files()
      cut()
      assert.deepStrictEqual(files(), written, line)
    }
  }, 120_000)
})
