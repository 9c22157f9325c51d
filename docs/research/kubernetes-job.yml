# A Kubernetes Indexed Job whose pods share the seeds of my.yaml. IMAGE is mupib's image (docs/operating/containers.md),
# and the shared volume holds my.yaml. A pod that is replaced continues where the last one ended. Afterwards, run the
# command once with `--merge out` in place of `--shard`.
apiVersion: batch/v1
kind: Job
metadata: { name: sweep }
spec:
  completionMode: Indexed
  completions: 8
  parallelism: 8
  backoffLimitPerIndex: 3
  podFailurePolicy:
    rules:
      - { action: Ignore, onPodConditions: [{ type: DisruptionTarget }] }
      # A shard exits with 1 both if a run has failed and if it was interrupted, so it is repeated. After a failed run, the
      # repeat only reads the stored results.
      - { action: FailIndex, onExitCodes: { operator: In, values: [2, 4] } }
  template:
    spec:
      restartPolicy: Never
      securityContext: { fsGroup: 10001 }
      volumes: [{ name: lab, persistentVolumeClaim: { claimName: lab } }] # ReadWriteMany
      containers:
        - name: mupib
          image: IMAGE
          workingDir: /lab
          volumeMounts: [{ name: lab, mountPath: /lab }]
          args: [experiment, run, my.yaml, --seeds=1000, "--shard=$(JOB_COMPLETION_INDEX)/8", --jobs=2, --out=out]
