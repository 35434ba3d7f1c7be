#!/bin/sh
# Makes a container image of a folder, for dist/pack.sh:
#
#   dist/image.sh FOLDER ARCH VERSION FILE
#
# FILE is an OCI layout (image-spec 1.0) as a tar archive, with the manifest.json of `docker load` in it, too. No container
# engine is needed.
set -eu
folder=$1
arch=$2
version=$3
file=$4

umask 022
layout=$(mktemp -d)
trap 'rm -rf "$layout"' EXIT
blobs=$layout/blobs/sha256
mkdir -p "$blobs"
created=$(date -u -d "@$SOURCE_DATE_EPOCH" +%Y-%m-%dT%H:%M:%SZ)
case $arch in
armhf) platform='"architecture":"arm","variant":"v7","os":"linux"' ;;
*) platform="\"architecture\":\"$arch\",\"os\":\"linux\"" ;;
esac

# packed TAR-ARGUMENTS...: tar, with fixed times and order.
packed() {
    tar --sort=name --format=gnu --mtime="@$SOURCE_DATE_EPOCH" --numeric-owner "$@"
}

# digest FILE: its SHA-256.
digest() {
    sha256sum "$1" | cut -d' ' -f1
}

# blob FILE: moves a file into the layout, and prints its new name.
blob() {
    name=$(digest "$1")
    mv "$1" "$blobs/$name"
    echo "$name"
}

# descriptor TYPE BLOB [FIELDS]: refers to a blob.
descriptor() {
    printf '{"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s%s}' \
        "$1" "$2" "$(stat -c %s "$blobs/$2")" "${3:-}"
}

packed -C "$folder" --owner=0 --group=0 -cf "$layout/layer" .
# A new volume gets the owner of this folder, so that the user of the container can write there.
mkdir "$layout/data"
packed -C "$layout" --owner=65532 --group=65532 --mode=0700 -rf "$layout/layer" ./data
# The supervisor creates the directory of the root service's socket there, as any user.
mkdir "$layout/run"
packed -C "$layout" --owner=0 --group=0 --mode=1777 -rf "$layout/layer" ./run
rmdir "$layout/data" "$layout/run"
content=$(digest "$layout/layer")
gzip "-${GZIP_LEVEL:-9}n" "$layout/layer"
layer=$(blob "$layout/layer.gz")

cat >"$layout/config" <<END
{"created":"$created",$platform,"config":{"User":"65532:65532","ExposedPorts":{"50051/tcp":{}},
"Env":["PATH=/usr/bin","ROUTER_HOSTS_CONFIG=/data/client.toml","ROUTER_HOSTS_IMAGE=1"],
"Entrypoint":["/usr/bin/router-hosts"],"Cmd":["serve","--config","/data/node.toml"],
"Volumes":{"/data":{}},"WorkingDir":"/data","StopSignal":"SIGTERM",
"Healthcheck":{"Test":["CMD","/usr/bin/router-hosts","health","names"],"Interval":30000000000,"Timeout":10000000000},
"Labels":{"org.opencontainers.image.title":"router-hosts","org.opencontainers.image.version":"$version",
"org.opencontainers.image.licenses":"MIT OR Apache-2.0"}},
"rootfs":{"type":"layers","diff_ids":["sha256:$content"]},"history":[{"created":"$created","created_by":"dist/image.sh"}]}
END
config=$(blob "$layout/config")

printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":%s,"layers":[%s]}' \
    "$(descriptor config.v1+json "$config")" "$(descriptor layer.v1.tar+gzip "$layer")" >"$layout/manifest"
manifest=$(blob "$layout/manifest")
# containerd, also as the image store of Docker, takes the name from its own annotation and ignores manifest.json.
names="\"io.containerd.image.name\":\"docker.io/library/router-hosts:$version\""
names="$names,\"org.opencontainers.image.ref.name\":\"$version\""
printf '{"schemaVersion":2,"manifests":[%s]}' "$(descriptor manifest.v1+json "$manifest" \
    ",\"platform\":{$platform},\"annotations\":{$names}")" >"$layout/index.json"
printf '{"imageLayoutVersion":"1.0.0"}' >"$layout/oci-layout"
# For `docker load`: engines before 25 do not read OCI layouts.
printf '[{"Config":"blobs/sha256/%s","RepoTags":["router-hosts:%s"],"Layers":["blobs/sha256/%s"]}]' \
    "$config" "$version" "$layer" >"$layout/manifest.json"
packed -C "$layout" --owner=0 --group=0 -cf "$file" blobs index.json manifest.json oci-layout
