/**
 * `deploy/Dockerfile` and the README's commands, on a stand-in for `node:26-slim`: a minimal Debian with Node and npm.
 * With chroot isolation, buildah needs no daemon, no container runtime and no registry of images.
 */
import { execFile, spawn, spawnSync } from "node:child_process"
import { once } from "node:events"
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { promisify } from "node:util"

import { freePorts, requireCapability, requireCommands } from "@coterie/tools-engines"
import { afterAll, assert, beforeAll, describe, expect, it, onTestFinished } from "vitest"

import { repositoryFiles, root } from "../src/Sources.ts"
import { installInto } from "../src/UserFolder.ts"

const suite = "images"
const canBuild =
  requireCapability("root", suite).available && requireCommands(["buildah", "debootstrap"], suite).available

const base = "docker.io/library/node:26-slim"
const minutes = 60_000
let home: string

/** The test's own variables would change what the commands inside do. */
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^(COTERIE|VITEST|npm)_/.test(name)))

const exec = (command: string, words: ReadonlyArray<string>, cwd = home) =>
  promisify(execFile)(command, words, { cwd, env, maxBuffer: 2 ** 28 }).then(
    ({ stdout }) => stdout.trim(),
    ({ message, stdout }) => Promise.reject(new Error(`${message}\n${stdout.slice(-20_000)}`))
  )

/** Images, containers and cache mounts all stay in the test's directory. */
const storage = () => ["--root", join(home, "storage"), "--runroot", join(home, "run"), "--storage-driver", "overlay"]
const buildah = (...words: ReadonlyArray<string>) =>
  exec("env", [`TMPDIR=${home}`, "BUILDAH_ISOLATION=chroot", "buildah", ...storage(), ...words])

/** A new container of an image, and its root directory. */
const containerOf = async (image: string) => {
  const name = await buildah("from", "--pull-never", image)
  return { name, files: await buildah("mount", name) }
}

const installNpm = (version: string, files: string) => {
  const folder = installInto(join(home, `npm-${version}`), { npm: version })
  rmSync(join(files, "usr/local/lib/node_modules"), { recursive: true, force: true })
  cpSync(join(folder, "node_modules/npm"), join(files, "usr/local/lib/node_modules/npm"), { recursive: true })
}

const makeBase = async () => {
  const { files, name } = await containerOf("scratch")
  // Node links to libatomic, so its image has that library too.
  await exec("debootstrap", ["--variant=minbase", "--include=libatomic1", "bookworm", files])
  cpSync(process.execPath, join(files, "usr/local/bin/node"))
  installNpm("11", files)
  for (const bin of ["npm", "npx"])
    symlinkSync(`../lib/node_modules/npm/bin/${bin}-cli.js`, join(files, "usr/local/bin", bin))
  // npm must reach the registry as it does on this machine.
  const variables = [
    "PATH=/usr/local/bin:/usr/sbin:/usr/bin",
    `npm_config_registry=${await exec("npm", ["config", "get", "registry"])}`
  ]
  if (process.env.NODE_EXTRA_CA_CERTS !== undefined) {
    cpSync(process.env.NODE_EXTRA_CA_CERTS, join(files, "etc/extra-ca.pem"), { dereference: true })
    variables.push("NODE_EXTRA_CA_CERTS=/etc/extra-ca.pem")
  }
  await buildah("config", ...variables.flatMap((variable) => ["--env", variable]), name)
  await buildah("commit", "--rm", name, base)
}

/** The files of the checkout, without what is ignored. */
const copySources = (folder: string) => {
  for (const path of repositoryFiles()) {
    mkdirSync(dirname(join(folder, path)), { recursive: true })
    cpSync(join(root, path), join(folder, path), { verbatimSymlinks: true })
  }
}

const build = async (target: string) => {
  const flags = ["--layers", "--pull-never", "--ignorefile", "source/deploy/Dockerfile.dockerignore"]
  await buildah("build", ...flags, "--file", "source/deploy/Dockerfile", "--target", target, "--tag", target, "source")
  return containerOf(target)
}

interface RunOptions {
  readonly words?: ReadonlyArray<string>
  readonly variables?: Readonly<Record<string, string>>
  readonly cwd?: string
}

/** Runs an image's entry point as PID 1 and as the image's user. The root is read-only, and only `/tmp` is writable. */
const runImage = async (image: string, files: string, { cwd, variables = {}, words }: RunOptions) => {
  const { Cmd, Entrypoint, Env, User, WorkingDir } = JSON.parse(await buildah("inspect", "--type", "image", image))
    .OCIv1.config
  const [uid, gid] = User.split(":")
  const mounts = `mkdir -p "$0/proc" "$0/dev"; mount --bind "$0" "$0"
    mount -t proc proc "$0/proc"; mount -t tmpfs tmpfs "$0/tmp"; mount --rbind /dev "$0/dev"
    mount -o remount,bind,ro "$0"; exec "$@"`
  const enter = ["unshare", `--root=${files}`, `--wd=${cwd ?? WorkingDir}`, `--setuid=${uid}`, `--setgid=${gid}`]
  const environment = ["env", "-i", ...Env, ...Object.entries(variables).map((pair) => pair.join("="))]
  const command = [...enter, ...environment, ...Entrypoint, ...(words ?? Cmd)]
  const child = spawn("unshare", ["--mount", "--pid", "--fork", "sh", "-ec", mounts, files, ...command])
  let output = ""
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (output += chunk))
  const closed = once(child, "close")
  const firstChild = () => Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "utf8"))
  await expect.poll(firstChild, { timeout: minutes }).toBeGreaterThan(0)
  const pid = firstChild()
  onTestFinished(() => void (child.exitCode === null && process.kill(pid, "SIGKILL")))
  return {
    output: () => output,
    proc: (file: string) => readFileSync(`/proc/${pid}/${file}`, "utf8"),
    answers: (url: string) =>
      expect
        .poll(
          () =>
            fetch(url).then(
              ({ ok }) => ok || output,
              () => output
            ),
          { timeout: minutes }
        )
        .toBe(true),
    /** Sends SIGTERM, and returns the exit code. */
    stop: async () => {
      process.kill(pid, "SIGTERM")
      return (await closed)[0]
    }
  }
}

const cachesIn = (files: string) => globSync(["root/.npm/*", "tmp/*", "app/**/_cacache"], { cwd: files })

describe.skipIf(!canBuild)("on a minimal Debian with Node and npm", { timeout: 20 * minutes }, () => {
  beforeAll(async () => {
    home = mkdtempSync(join(tmpdir(), "coterie-images-"))
    copySources(join(home, "source"))
    await makeBase()
  }, 20 * minutes)
  afterAll(async () => {
    await buildah("rm", "--all")
    spawnSync("umount", [join(home, "storage/overlay")])
    rmSync(home, { recursive: true, force: true })
  }, 5 * minutes)

  it("the agent's image builds, and runs as PID 1 and user 1000 with a read-only root", async () => {
    const { files } = await build("agent")
    assert.deepStrictEqual(cachesIn(files), [])
    const [port] = await freePorts(1)
    const variables = {
      COTERIE_CLUSTER: "image",
      COTERIE_NODE__STATE_FOLDER: "/tmp/state",
      COTERIE_API__OPS: "127.0.0.1:0",
      COTERIE_API__PROBES: `127.0.0.1:${port}`,
      COTERIE_PEER__LISTEN: "127.0.0.1:0",
      COTERIE_DRAIN__READINESS_DELAY: "0s"
    }
    const agent = await runImage("agent", files, { variables })
    await agent.answers(`http://127.0.0.1:${port}/health/ready`)
    assert.match(agent.proc("status"), /^Uid:\t1000\t[^]*^NSpid:.*\t1$/m)
    assert.match(agent.proc("mounts"), /^\S+ \/ \S+ ro,/m)
    assert.strictEqual(await agent.stop(), 0, agent.output())
  })

  it("the image of the tenants' example builds, answers and stops", async () => {
    const { files } = await build("tenants")
    assert.deepStrictEqual(cachesIn(files), [])
    const [port] = await freePorts(1)
    const tenants = await runImage("tenants", files, { words: [String(port)], cwd: "/tmp" })
    await tenants.answers(`http://127.0.0.1:${port}/tenants/acme`)
    assert.strictEqual(await tenants.stop(), 0, tenants.output())
  })

  // What follows `npm ci` is the same with either npm.
  it.for([
    ["10", "npm ci && npm run demo"],
    ["11", "npm ci && npm run demo && npm test"]
  ])("with git and npm %s, a clone passes %s", async ([version, commands]) => {
    const { files, name } = await containerOf(base)
    installNpm(version, files)
    copySources(join(files, "source"))
    const inside = (script: string) => buildah("run", name, "--", "sh", "-ec", script)
    await inside(`apt-get install --yes --no-install-recommends git
      cd /source && git init --quiet && git add . && git -c user.name=a -c user.email=a@example.invalid commit --quiet -m a
      git clone --quiet /source /clone`)
    assert.strictEqual(await inside("for name in python3 make cc openssl; do command -v $name || true; done"), "")
    assert.include(await inside(`cd /clone && ${commands}`), "Writes through")
  })
})
