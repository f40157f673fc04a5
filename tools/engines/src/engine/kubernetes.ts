/**
 * Starts a Kubernetes API server with RBAC, and its etcd, on loopback. There is no kubelet and no controller, so no pod
 * ever runs.
 */
import { execFile } from "node:child_process"
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { writeFileSync } from "node:fs"
import { join } from "node:path"

import { Effect, type Scope } from "effect"

import type { EngineStartError } from "../EngineError.ts"
import type { EngineNode } from "../EngineNode.ts"
import { freePorts } from "../freePorts.ts"
import { httpAnswer, type TlsFiles } from "../httpAnswer.ts"
import { launchCluster } from "../launchCluster.ts"
import { locate } from "../locate.ts"
import { pollUntil } from "../pollUntil.ts"
import { type Gate, requireEngine } from "../requireEngine.ts"
import { selfSignedFor } from "../selfSigned.ts"
import { startEtcdCluster } from "./etcd.ts"

/** What to start. */
export interface KubernetesOptions {
  /** Further IP addresses for the server's certificate, such as those of relays to it. */
  readonly addresses?: ReadonlyArray<string>
}

/** The options of the lease store for one ServiceAccount. */
export interface KubernetesAccount {
  readonly url: string
  readonly namespace: string
  readonly tokenFile: string
  readonly caFile: string
}

/** A running API server. Its functions act as the administrator, and reject with what the program printed. */
export interface Kubernetes {
  readonly node: EngineNode
  /** The server's certificate, which is its own authority. */
  readonly tls: Required<Omit<TlsFiles, "verifyClient">>
  /** Runs kubectl against this server, with `input` as its standard input. */
  readonly kubectl: (words: ReadonlyArray<string>, input?: string) => Promise<string>
  /** Runs Helm with this server's kubeconfig. */
  readonly helm: (words: ReadonlyArray<string>) => Promise<string>
  /**
   * Creates a namespace with the ServiceAccount `app`, which may get, create and update the Leases of these names, or
   * any without names.
   */
  readonly account: (namespace: string, leases?: ReadonlyArray<string>) => Promise<KubernetesAccount>
}

/** Whether the programs that `startKubernetes` needs are installed; like `requireEngine`. */
export const requireKubernetes = (suite: string): Gate => ({
  available: (["kubernetes", "kubectl", "helm", "etcd"] as const).every(
    (engine) => requireEngine(engine, suite).available
  )
})

/** Starts the server and waits until it is ready. Ends with the scope. */
export const startKubernetes = Effect.fnUntraced(function* ({
  addresses = []
}: KubernetesOptions = {}): Effect.fn.Return<Kubernetes, EngineStartError, Scope.Scope> {
  const { files } = yield* selfSignedFor(["127.0.0.1", ...addresses])
  const tls = { ...files, authority: files.certificate }
  const etcd = yield* startEtcdCluster({ nodes: 1 })
  const token = randomUUID()
  const { directory, nodes } = yield* launchCluster(
    "kubernetes",
    { startTimeoutMillis: 100_000 },
    async ({ directory, program }) => {
      const [port = 0] = await freePorts(1)
      const url = `https://127.0.0.1:${port}`
      writeFiles(directory, { url, token, tls })
      const command = [program, ...flagsOf(port, etcd.nodes[0]?.url ?? "", tls)] as const
      const ready = async () => {
        const { body, status } = await httpAnswer(`${url}/readyz`, { tls, bearer: token })
        return status === 200 ? undefined : `/readyz answered ${status} ${body.slice(0, 200)}`
      }
      return {
        nodes: [{ id: "apiserver", url, ports: { client: port }, process: { command, directory }, ready }]
      }
    }
  )
  const [{ node }] = nodes as [(typeof nodes)[number]]
  const kubectl: Kubernetes["kubectl"] = (words, input) => run("kubectl", words, directory, input)
  return {
    node,
    tls,
    kubectl,
    helm: (words) => run("helm", words, directory),
    account: async (namespace, leases = []) => {
      await kubectl(["create", "--filename=-"], JSON.stringify(accountObjects(namespace, leases)))
      const tokenFile = join(directory, "data", `${namespace}.token`)
      writeFileSync(tokenFile, await kubectl(["create", "token", "app", "--namespace", namespace]))
      const canGet = ["auth", "can-i", "get", ["leases", ...leases.slice(0, 1)].join("/")]
      // The authorizer learns of a new RoleBinding a moment later.
      await pollUntil(
        () =>
          kubectl([...canGet, `--namespace=${namespace}`, `--as=system:serviceaccount:${namespace}:app`]).then(
            () => undefined
          ),
        { timeoutMillis: 60_000 }
      )
      return { url: node.url, namespace, tokenFile, caFile: tls.certificate }
    }
  }
})

const writeFiles = (directory: string, { tls, token, url }: { url: string; token: string; tls: TlsFiles }): void => {
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" })
  const kubeconfig = {
    "current-context": "test",
    contexts: [{ name: "test", context: { cluster: "test", user: "admin" } }],
    clusters: [{ name: "test", cluster: { server: url, "certificate-authority": tls.certificate } }],
    users: [{ name: "admin", user: { token } }]
  }
  const files = {
    "accounts.key": privateKey.export({ type: "sec1", format: "pem" }),
    "tokens.csv": `${token},admin,1,system:masters\n`,
    kubeconfig: JSON.stringify(kubeconfig)
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, "data", name), text, { mode: 0o600 })
}

/** By default the server listens on all interfaces and allows everything. */
const flagsOf = (port: number, etcd: string, { certificate, key }: TlsFiles): ReadonlyArray<string> => [
  "--bind-address=127.0.0.1",
  "--advertise-address=127.0.0.1",
  `--secure-port=${port}`,
  "--authorization-mode=RBAC",
  "--token-auth-file=data/tokens.csv",
  `--etcd-servers=${etcd}`,
  `--tls-cert-file=${certificate}`,
  `--tls-private-key-file=${key}`,
  "--endpoint-reconciler-type=none",
  "--service-cluster-ip-range=10.96.0.0/24",
  `--service-account-issuer=https://127.0.0.1:${port}`,
  "--service-account-key-file=data/accounts.key",
  "--service-account-signing-key-file=data/accounts.key"
]

/** With an environment of its own, so that no other cluster's kubeconfig, cache or proxy is used. */
const run = (tool: "helm" | "kubectl", words: ReadonlyArray<string>, directory: string, input = ""): Promise<string> =>
  new Promise((resolve, reject) => {
    const home = join(directory, "data")
    const child = execFile(
      locate(tool) ?? tool,
      [`--kubeconfig=${join(home, "kubeconfig")}`, ...words],
      { env: { HOME: home, PATH: process.env["PATH"] }, timeout: 100_000 },
      (error, stdout, stderr) =>
        error === null ? resolve(stdout) : reject(new Error(`${tool} ${words.join(" ")}: ${stderr}${stdout}`))
    )
    // It may end without reading.
    child.stdin?.on("error", () => {}).end(input)
  })

const accountObjects = (namespace: string, resourceNames: ReadonlyArray<string>) => {
  const metadata = { name: "app", namespace }
  const apiVersion = "rbac.authorization.k8s.io/v1"
  const verbs = ["get", "create", "update"]
  const items = [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace } },
    { apiVersion: "v1", kind: "ServiceAccount", metadata },
    {
      apiVersion,
      kind: "Role",
      metadata,
      rules: [{ apiGroups: ["coordination.k8s.io"], resources: ["leases"], resourceNames, verbs }]
    },
    {
      apiVersion,
      kind: "RoleBinding",
      metadata,
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: "app" },
      subjects: [{ kind: "ServiceAccount", ...metadata }]
    }
  ]
  return { apiVersion: "v1", kind: "List", items }
}
