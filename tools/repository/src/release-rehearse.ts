/**
 * Rehearses a release. It runs `release:publish` on the files in `release` against a registry on loopback, and installs
 * from there as a new user would. It packs first if those files are not of this commit.
 */
import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { checkPacked } from "./checkPacked.ts"
import { installWithPnpm, pnpmVersion } from "./installWithPnpm.ts"
import { type Package, packageFolders, readPackage } from "./release/Packages.ts"
import { runScript } from "./release/Refusal.ts"
import { holdsRelease, integrityOf, releasableCommit, releaseFolder } from "./release/ReleaseFolder.ts"
import { runVisibly } from "./release/runVisibly.ts"
import { withRegistry } from "./release/withRegistry.ts"
import { root } from "./Sources.ts"
import { installInto, run } from "./UserFolder.ts"

const packages = packageFolders.map(readPackage)
const agent = readPackage("node-agent")
const home = mkdtempSync(join(tmpdir(), "coterie-rehearsal-"))
const clone = join(home, "clone")

/** The tags go to a clone that has no remote. */
const makeClone = (): void => {
  run("git", ["clone", "--quiet", "--no-tags", root, clone], home)
  run("git", ["remote", "remove", "origin"], clone)
  cpSync(releaseFolder(root), releaseFolder(clone), { recursive: true })
}

/**
 * Runs the owner's command in the clone, without the owner's settings, variables and logins. Returns its outcome and
 * the clone's tags.
 */
const publish = (registry: string) => {
  const account = mkdtempSync(join(home, "account-"))
  // npm publishes only with a token. The registry ignores it.
  writeFileSync(join(account, ".npmrc"), `registry=${registry}\n${registry.replace("http:", "")}:_authToken=none\n`)
  writeFileSync(join(account, ".gitconfig"), "[user]\nname = Rehearsal\nemail = rehearsal@example.invalid\n")
  const { status, stderr, stdout } = spawnSync("npm", ["run", "release:publish", "--", "--registry", registry], {
    cwd: clone,
    env: { PATH: process.env["PATH"], HOME: account, npm_config_globalconfig: join(account, "none") },
    encoding: "utf8"
  })
  return {
    status,
    output: stdout + stderr,
    tags: run("git", ["tag"], clone).stdout.split("\n").filter(Boolean)
  }
}

const tagsOf = (some: ReadonlyArray<Package>): ReadonlyArray<string> => some.map(({ tag }) => tag).toSorted()

/** The registry refuses the third package. */
const publishHalfway = (registry: string): void => {
  const { output, status, tags } = publish(registry)
  assert.deepEqual([status, tags], [1, tagsOf(packages.slice(0, 2))], output)
  console.log(`release:publish: stops at a package that is refused, after ${tags.join(" and ")}`)
  // As if it had been killed between a package and its tag.
  run("git", ["tag", "--delete", ...tags.slice(0, 1)], clone)
}

const publishRest = (registry: string): void => {
  const { output, status, tags } = publish(registry)
  assert.deepEqual([status, tags], [0, tagsOf(packages)], output)
  console.log(`release:publish: run again, it publishes the rest; the tags are ${tags.join(", ")}`)
}

/** A user's folder that takes our packages from this registry, and all others from npm's usual one. */
const userFolder = (name: string, registry: string): string => {
  const folder = join(home, name)
  mkdirSync(folder)
  writeFileSync(join(folder, ".npmrc"), `@coterie:registry=${registry}\n`)
  return folder
}

const installAlone = ({ archive, folder, name, version }: Package, registry: string, pnpm: string): void => {
  const dependencies = { [name]: version }
  const lockfiles = {
    "package-lock.json": installInto(userFolder(`npm-${folder}`, registry), dependencies),
    "pnpm-lock.yaml": installWithPnpm(pnpm, userFolder(`pnpm-${folder}`, registry), dependencies)
  }
  for (const [lockfile, installed] of Object.entries(lockfiles)) {
    const integrity = integrityOf(join(releaseFolder(root), archive))
    assert.ok(readFileSync(join(installed, lockfile), "utf8").includes(integrity), `${lockfile} lacks ${archive}`)
    checkPacked(folder, installed)
    run(process.execPath, ["--input-type=module", "--eval", `import "${name}"`], installed)
  }
  console.log(`${name}: installs alone with npm and with pnpm, and can be imported`)
}

const tryProgram = (registry: string): void => {
  // With npm's usual cache, a later `npx` would run the rehearsal's copy.
  const flags = ["--yes", `--cache=${join(home, "npx")}`, `--@coterie:registry=${registry}`]
  const npx = (...args: ReadonlyArray<string>) => run("npx", [...flags, agent.name, ...args], home).stdout
  console.log(`npx ${agent.name} --version: ${requireVersion(npx("--version"))}`)
  npx("dev", "--once", "--deadline-seconds", "120")
  console.log(`npx ${agent.name} dev --once: passes`)
}

const tryExecutable = (): void => {
  run("sha256sum", ["--check", "SHA256SUMS"], releaseFolder(root))
  const executable = join(releaseFolder(root), `coterie-${agent.version}-linux-${process.arch}`)
  console.log(`the checksums match; the executable: ${requireVersion(run(executable, ["--version"], home).stdout)}`)
}

const requireVersion = (output: string): string => {
  assert.ok(output.trim().endsWith(agent.version), `expected version ${agent.version}: ${output}`)
  return output.trim()
}

try {
  await runScript(async () => {
    if (!holdsRelease(releaseFolder(root), releasableCommit(root))) runVisibly("npm", ["run", "release:pack"])
    tryExecutable()
    makeClone()
    const tools = installInto(join(home, "tools"), { verdaccio: "6.10.4", pnpm: pnpmVersion })
    const options = { verdaccio: join(tools, "node_modules/.bin/verdaccio"), folder: tools }
    await withRegistry({ ...options, refused: packages.slice(2, 3).map(({ name }) => name) }, publishHalfway)
    await withRegistry(options, (registry) => {
      publishRest(registry)
      for (const one of packages) installAlone(one, registry, join(tools, "node_modules/.bin/pnpm"))
      tryProgram(registry)
    })
    console.log("The rehearsal passed.")
  })
} finally {
  rmSync(home, { recursive: true, force: true })
}
