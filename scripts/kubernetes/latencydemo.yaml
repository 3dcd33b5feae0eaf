# Measures a broker on three machines. docs/reference/networks.md explains it.
#
#   head -c 24 /dev/urandom | base64 > token
#   kubectl create secret generic latencydemo --from-file=token
#   kubectl apply -f scripts/kubernetes/latencydemo.yaml
#   kubectl wait --for=condition=Ready pod -l job-name=latencydemo,batch.kubernetes.io/job-completion-index=0 --timeout=120s
#   kubectl logs -f -l job-name=latencydemo,batch.kubernetes.io/job-completion-index=0 --tail=-1
#   kubectl delete -f scripts/kubernetes/latencydemo.yaml
#
# The number of machines stands in three places: completions, parallelism and --size.

# Gives rank 0 the name under which the others find it.
apiVersion: v1
kind: Service
metadata:
  name: latencydemo
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    job-name: latencydemo
  ports:
    - {name: ranks, port: 7420, protocol: TCP}
    - {name: broker, port: 7420, protocol: UDP}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: latencydemo
spec:
  completionMode: Indexed
  completions: 3
  parallelism: 3
  backoffLimit: 0 # an invalid run is a result
  activeDeadlineSeconds: 900
  template:
    spec:
      subdomain: latencydemo
      restartPolicy: Never
      # Each pod gets a machine of its own. Without enough machines, pods stay pending, and the run ends after --join-timeout.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  job-name: latencydemo
      containers:
        - name: latencydemo
          image: latencydemo:latest # docs/reference/networks.md builds it; name your registry here
          args:
            - cluster
            - --coordinator=latencydemo-0.latencydemo:7420
            - --rank=$(JOB_COMPLETION_INDEX)
            - --size=3
            - --host=$(NODE_NAME)
            - --payload=4096
            - --batch=64
            - --json=-
          env:
            - name: LATENCYDEMO_TOKEN
              valueFrom:
                secretKeyRef: {name: latencydemo, key: token}
            - name: NODE_NAME
              valueFrom:
                fieldRef: {fieldPath: spec.nodeName}
          ports:
            - {containerPort: 7420, protocol: TCP}
            - {containerPort: 7420, protocol: UDP}
          # No limits: the kernel would stop a process that reaches its CPU limit, and the run would measure that.
          resources:
            requests: {cpu: "1", memory: 512Mi}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: tmp
          emptyDir: {}
