// kubernetes.yaml for a new network: a ConfigMap, a Service and a StatefulSet for each party. Its pods meet the Pod
// Security Standard "restricted".
import { join } from 'node:path'
import { writeAtomic } from '../../../node/platform/runtime/files.ts'
import {
  type Container,
  folders,
  image,
  keyName,
  memoryMiB,
  operatorNotes,
  probe,
  stopSeconds,
  toYaml,
  user,
} from './layout.ts'

function podOf(container: Container): object {
  const { name, command, port } = container
  const asking = (route: '/alive' | '/health', failureThreshold: number): object => ({
    exec: { command: probe(container, route) },
    periodSeconds: 10,
    timeoutSeconds: 10,
    failureThreshold,
  })
  return {
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    terminationGracePeriodSeconds: stopSeconds,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: user,
      runAsGroup: user,
      fsGroup: user,
      // Otherwise each start would wait until every file of the volume has been given to the group again.
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: [
      {
        name: 'mupib',
        image,
        args: command,
        ports: [{ containerPort: port }],
        securityContext: {
          readOnlyRootFilesystem: true,
          allowPrivilegeEscalation: false,
          capabilities: { drop: ['ALL'] },
        },
        resources: { requests: { cpu: '250m', memory: '512Mi' }, limits: { memory: `${memoryMiB}Mi` } },
        // After a crash, a start may verify 2 GiB of its store before it answers.
        startupProbe: asking('/alive', 30),
        livenessProbe: asking('/alive', 6),
        readinessProbe: asking('/health', 3),
        volumeMounts: [
          { name: 'config', mountPath: folders.config, readOnly: true },
          { name: 'secret', mountPath: folders.secret, readOnly: true },
          { name: 'data', mountPath: folders.data },
          { name: 'tmp', mountPath: '/tmp' },
        ],
      },
    ],
    volumes: [
      { name: 'config', configMap: { name } },
      { name: 'secret', secret: { secretName: keyName(container), defaultMode: 0o440 } },
      { name: 'tmp', emptyDir: {} },
    ],
  }
}

function objectsOf(container: Container): object[] {
  const { name, role, port, files } = container
  const labels = { 'app.kubernetes.io/name': 'mupib', 'app.kubernetes.io/instance': name }
  const metadata = { name, labels }
  // A validator is ready only once it has reached the others, so they must find it before that.
  const reach = role === 'validator' && { clusterIP: 'None', publishNotReadyAddresses: true }
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '20Gi' } } }
  return [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: files },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: { ...reach, selector: labels, ports: [{ port }] } },
    {
      apiVersion: 'apps/v1',
      kind: 'StatefulSet',
      metadata,
      spec: {
        serviceName: name,
        replicas: 1,
        // Otherwise a pod that is not ready would never be replaced by a corrected one.
        podManagementPolicy: 'Parallel',
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: podOf(container) },
        volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
      },
    },
  ]
}

/** Writes into the directory that has the members' folders. */
export function writeKubernetes(dir: string, containers: readonly Container[]): void {
  const steps = [
    '# docs/operating/containers.md says how to build and name the image. Then, in a namespace for this network alone:',
    ...containers.map(each => `#   kubectl create secret generic ${keyName(each)} --from-file=${each.name}/key.json`),
    '#   kubectl apply --filename kubernetes.yaml',
    '# Never raise "replicas": two processes with one key sign against each other.',
    `${operatorNotes}# Keep metrics.token out of the ConfigMap. Run "kubectl create secret generic bank-token --from-file=bank/metrics.token",`,
    `# likewise for each other party, and replace the source of its pod's volume "config" with:`,
    '#   projected: { sources: [{ configMap: { name: bank } }, { secret: { name: bank-token } }] }',
    '#',
    '# The Services are reachable only inside the cluster. For the renew, revoke, admit and end of the authority, run',
    '# "kubectl port-forward" for each validator, and name a file with those addresses as --peers. Put a renewed',
    '# certificate into the ConfigMap.',
  ]
  writeAtomic(
    join(dir, 'kubernetes.yaml'),
    `${steps.join('\n')}\n${containers.flatMap(objectsOf).map(toYaml).join('---\n')}`,
  )
}
