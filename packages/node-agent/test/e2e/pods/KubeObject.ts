/** The fields of Kubernetes' objects that our manifests use. Which of them an object has depends on its kind. */

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: {
    readonly fieldRef?: { readonly fieldPath: string }
    readonly secretKeyRef?: { readonly name: string; readonly key: string }
  }
}

/** A container of a pod. */
export interface Container {
  readonly name: string
  readonly image: string
  readonly command?: ReadonlyArray<string>
  readonly args?: ReadonlyArray<string>
  readonly workingDir?: string
  readonly env: ReadonlyArray<Variable>
  readonly ports: ReadonlyArray<{ readonly name: string; readonly containerPort: number }>
  readonly volumeMounts: ReadonlyArray<{ readonly name: string; readonly mountPath: string }>
  readonly startupProbe?: Probe
  readonly livenessProbe?: Probe
  readonly readinessProbe?: Probe
}

/** A volume of a pod; without a source it is an empty folder. */
export interface Volume {
  readonly name: string
  readonly configMap?: { readonly name: string }
  readonly secret?: { readonly secretName: string }
  readonly persistentVolumeClaim?: { readonly claimName: string }
}

/** What a pod runs. */
export interface PodSpec {
  readonly serviceAccountName: string
  readonly securityContext: Readonly<Record<"runAsUser" | "runAsGroup" | "fsGroup", number>>
  readonly initContainers?: ReadonlyArray<Container>
  readonly containers: ReadonlyArray<Container>
  readonly volumes: ReadonlyArray<Volume>
}

type Texts = Readonly<Record<string, string>>

/** A Deployment, StatefulSet, Service, ConfigMap or Secret. */
export interface KubeObject {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly data: Texts
  readonly spec: {
    readonly template: { readonly metadata: { readonly labels: Texts }; readonly spec: PodSpec }
    readonly serviceName?: string
    readonly volumeClaimTemplates?: ReadonlyArray<Pick<KubeObject, "metadata">>
    readonly selector: Texts
    readonly clusterIP?: string
    readonly publishNotReadyAddresses?: boolean
    readonly ports: ReadonlyArray<{ readonly targetPort: number | string }>
  }
}

/** Finds an object of the pod's namespace by its kind in lower case, and fails the test if there is none. */
export type FindObject = (kind: string, name: string) => KubeObject

/** The entries of a ConfigMap or a Secret. */
export const entriesOf = ({ data, kind }: KubeObject): ReadonlyMap<string, Buffer> =>
  new Map(Object.entries(data).map(([key, text]) => [key, Buffer.from(text, kind === "Secret" ? "base64" : "utf8")]))
