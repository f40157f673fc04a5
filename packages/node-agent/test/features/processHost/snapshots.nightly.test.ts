/** The snapshots of an rqlite that does not sync them. The trial of replicas cuts the power for real. */
import { execFileSync } from "node:child_process"
import { globSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs"

import { requireCapability } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"

import { temporaryFolder } from "../../temporaryFolder.ts"
import { holds, rqlite } from "./engines.ts"
import { backupOf, forTest, machine, powerCut, until } from "./machine.ts"

const run = (...words) => execFileSync(words[0], words.slice(1), { encoding: "utf8" })

const onDisk = async (type: "ext4" | "overlay" | "tmpfs") => {
  const folder: string = await forTest(temporaryFolder)
  const directory = `${folder}/disk`
  mkdirSync(directory)
  if (type === "ext4") run("mkfs.ext4", "-q", `${folder}/image`, "200M")
  const layers = ["lowerdir", "upperdir", "workdir"].map((name) => `${name}=${mkdtempSync(`${folder}/${name}`)}`)
  const options = type === "overlay" ? ["-o", layers.join()] : []
  const mount = Effect.sync(() =>
    run("mount", ...options, "-t", type, type === "ext4" ? `${folder}/image` : type, directory)
  )
  await forTest(Effect.acquireRelease(mount, () => Effect.sync(() => run("umount", "--lazy", directory))))
  const node = await machine(rqlite, { folder, host: { directory } })
  const snapshotsOf = ({ name }) => `${directory}/acme@${name}/data/rsnapshots`
  const isSynchronous = (replica) => {
    const files = globSync(`${snapshotsOf(replica)}/*.db`)
    return files.length > 0 && [snapshotsOf(replica), ...files].every((path) => /^\S*S/.test(run("lsattr", "-d", path)))
  }
  return { node, snapshotsOf, isSynchronous }
}

/** For a new replica, and for this one. */
const risks = async (node, replica) =>
  [(await node.host.founder.programs())[0], await node.stateOf(replica)].map((one) => one.powerCutRisk)

describe.skipIf(!rqlite.available || !requireCapability("root", "rqlite's snapshots").available)("rqlite 8", () => {
  it("writes its snapshots synchronously after a restore, after a join, and under a new agent", async () => {
    const { isSynchronous, node, snapshotsOf } = await onDisk("ext4")
    const first = await node.found("first")
    await rqlite.write(first, "a")
    const restored = await node.found("restored", backupOf(await rqlite.backup(first)))
    assert.isTrue(isSynchronous(restored))

    const joined = await node.host.prepare("acme", "joined")
    await rqlite.join(node.host, restored, joined)
    assert.match(run("lsattr", "-d", snapshotsOf(joined)), /^\S*S/)
    await holds(rqlite, joined, ["a"])

    // An earlier release has left the replica running without the attribute.
    await node.halt()
    run("chattr", "-R", "-S", snapshotsOf(first))
    await node.boot()
    await until("the attribute", () => isSynchronous(first))
    assert.isUndefined((await node.stateOf(first)).powerCutRisk)
  })

  it("reports why a power cut could lose writes, unless the profile accepts that or the disk is in memory", async () => {
    const { node: inMemory } = await onDisk("tmpfs")
    const { node } = await onDisk("overlay")
    const exempt = await inMemory.found("first")
    const replica = await node.found("first")
    await until("the risk", async () => (await node.stateOf(replica)).powerCutRisk !== undefined)
    assert.deepStrictEqual(await risks(node, replica), Array(2).fill("the file system is neither ext4 nor XFS"))
    assert.deepStrictEqual(await risks(inMemory, exempt), [undefined, undefined])
    await node.boot({ profiles: { default: { program: rqlite.program, acceptPowerCutLoss: true } } })
    await rqlite.write(replica, "a")
    assert.deepStrictEqual(await risks(node, replica), [undefined, undefined])
  })

  it("gives a snapshot the size that a power cut has kept from it", async () => {
    const { node, snapshotsOf } = await onDisk("tmpfs")
    const first = await node.found("first")
    await rqlite.write(first, "a")
    await rqlite.backup(first)
    const [file] = globSync(`${snapshotsOf(first)}/*/meta.json`)
    const whole = readFileSync(file, "utf8")
    await powerCut(node, first)
    writeFileSync(file, whole.replace(/"Size":[1-9]\d*/, '"Size":0'))
    assert.notStrictEqual(readFileSync(file, "utf8"), whole)
    await node.boot()
    await until("the size", () => readFileSync(file, "utf8") === whole)
  })
})
