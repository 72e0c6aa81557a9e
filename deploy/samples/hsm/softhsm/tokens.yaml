# Initialises the sample's tokens in a volume, which all signers then mount. A real HSM needs none of this.
# On a cluster of several machines, the claim needs a storage class that supports ReadWriteMany.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: softhsm
  namespace: trade
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 100Mi
---
apiVersion: batch/v1
kind: Job
metadata:
  name: softhsm
  namespace: trade
spec:
  # A second run would make a second token with each label.
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: softhsm
          image: localhost/althing/signer-softhsm:0.1.0
          command:
            - /bin/sh
            - -ec
            - |
              for token in trade bank carrier exporter importer; do
                softhsm2-util --init-token --free --label $token --pin 1234 --so-pin 5678
              done
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: tokens, mountPath: /var/lib/althing}
            - {name: config, mountPath: /etc/althing/hsm}
      volumes:
        - {name: tokens, persistentVolumeClaim: {claimName: softhsm}}
        - {name: config, secret: {secretName: trade-hsm}}
