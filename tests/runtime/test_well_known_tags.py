"""Which tags well-known images have."""

import pytest

from kubesim.runtime import make_registries
from kubesim.runtime.registry import Refusal
from kubesim.runtime.well_known_tags import NAMES, OFFICIAL, absence_of, is_local_image, is_mistaken_well_known_image

THERE = """nginx nginx:latest nginx:1.14.2 nginx:1.7.9 nginx:1.27-alpine nginx:1.29.3-alpine3.22-slim nginx:stable
nginx:alpine nginx:mainline-alpine-perl nginx:1 httpd:2.4 httpd:2.4.41-alpine busybox:1.28 busybox:1.36.1-musl
busybox:glibc alpine:3 alpine:3.20.1 redis:7 redis:6.2-alpine redis:alpine redis:5.0.4 postgres:16 postgres:9.6.24
postgres:17.2-bookworm postgres:latest mysql:8 mysql:8.0.36 mysql:5.7 mysql:8.4 mysql:lts mongo:7 mongo:4.4.6
mongo:8.0-noble python:3.12-slim python:3.9-alpine python:3-bookworm python:3.13.0rc1 node:20 node:18-alpine node:lts
node:22-bookworm-slim node:lts-alpine ubuntu:22.04 ubuntu:noble ubuntu:24.04 debian:12-slim debian:bookworm-slim
debian:bookworm-20250407 openjdk:17-jdk-slim openjdk:8-jre-alpine eclipse-temurin:21-jre tomcat:9.0 tomcat:8.5-jdk11
tomcat:10.1-jdk17-temurin cassandra:4 elasticsearch:8.15.0 rabbitmq:3-management rabbitmq:3.13-management-alpine
wordpress:6-apache wordpress:4.8-apache wordpress:6.4-php8.2-fpm php:8.2-apache php:7.4-fpm-alpine golang:1.22-alpine
haproxy:2.8 memcached:1.6-alpine mariadb:10.6 mariadb:11 nats:2.10-alpine registry:2 ruby:3.2-slim traefik:v2.10
traefik:v3.1 zookeeper:3.9 hello-world haproxy:lts-alpine nextcloud:28-apache ghost:5-alpine perl:5.34.0 perl:5.34
mysql:8.0-debian mysql:innovation node:carbon-alpine openjdk:8u212-b04-jre openjdk:21-ea eclipse-temurin:17.0.9_9-jre
tomcat:9.0.100 ghost:5.105.0 drupal:7.103 postgres:18beta1 alpine:20240329 ubuntu:lunar perl:5.34-threaded
debian:rc-buggy traefik:mimolette traefik:beaufort ubuntu:wily ruby:3.4.0-preview2 acme/payments:404
registry.k8s.io/networking/ingress-gce-404-server-with-metrics-amd64:v1.10.11 registry.k8s.io/redis:v1
influxdb:2.7 caddy:2-alpine bash:5.2 mongo perl nginx@sha256:%s""" % ("0" * 64)  # fmt: skip

INVENTED = """non-existent-image doesnotexist:latest wrong-image nginx-wrong invalid-image this-image-does-not-exist
nope fake/app:1 broken-image nonexistentimage no-such-image notarealimage not-a-real-image:1.0 image-not-found
bad-image bogus unknown-image typo-nginx quay.io/team/app-that-doesnt-exist:2 does-not-exist.example.com/app
registry.invalid/app my-app:doesnotexist team/app:wrong-tag gcr.io/google-samples/kubernetes-bootcamp:v10
docker.io/library/my-app:1.0 kibana:99 drupal:wrong-tag registry.k8s.io/echoserver:9.9 library/shop docker.io/shop:2
nginxxx htttpd mongodb:7 webserver:404 fake-account/app registry.invalid:5000/app wrong-registry:5000/app
ngnix@sha256:00"""
ONES_OWN = """my-app backend invalid-orders-worker:1.0 wrong-number-detector broken-link-checker:2 fake-smtp-server
missing-persons not-found-page:1 default-backend-404 typo3-site coexistence casino-existing image-resizer my-image
test-image:1 broken my-app:broken bad-app badger notifier no-code-editor tag-service host:1 candy mango shop-frontend
unknown-pleasures redis1:v1 nginx2:v1 mysql8:1 kafka:dev grafana:dev grafana:v1 payments:404 postgrest:12"""


def test_plausible_tags_of_well_known_images_exist() -> None:
    assert [image for image in THERE.split() if absence_of(image)] == []
    assert [name for name in (*NAMES, *OFFICIAL) if absence_of(f"{name}:latest")] == []


def test_an_obviously_invented_image_name_does_not_exist() -> None:
    """A single word such as `broken` does not make an image missing."""
    assert [image for image in INVENTED.split() if absence_of(image) is None or is_local_image(image)] == []
    assert [image for image in ONES_OWN.split() if not is_local_image(image)] == []
    others = (
        "amazonlinux:2023.3.20240304.0",
        "maven:3.9-eclipse-temurin-21",
        "rockylinux:9.3.20231119",
        "kibana:8.15.0",
    )
    others += (
        "team/hello-app:7",
        "registry.k8s.io/fluentd-gcp:1.30",
        "sonarqube:2025.1.0.102418-community",
        "example.com/app:broken",
        "team/invalid-orders-worker:2",
        "gcr.io/google-samples/kubernetes-bootcamp:v2",
    )
    assert [image for image in others if absence_of(image)] == []


@pytest.mark.parametrize(
    ("image", "absence"),
    [
        ("nginx:invalid-tag", "no-tag"),
        ("nginx:1.161", "no-tag"),
        ("nginx:1.91", "no-tag"),
        ("nginx:9.9.9", "no-tag"),
        ("nginx:latestt", "no-tag"),
        ("nginx:doesnotexist", "no-tag"),
        ("nginx:1..2", "no-tag"),
        ("redis:123", "no-tag"),
        ("busybox:v1", "no-tag"),
        ("ngnix", "no-repository"),
        ("nginxx:1.27", "no-repository"),
        ("nginz", "no-repository"),
        ("busybx", "no-repository"),
        ("nginx:custom", "no-tag"),
        ("node:myapp", "no-tag"),
        ("nginx:brie", "no-tag"),
        ("example.com/nginx:1.161", None),
        ("team/ngnix:2", None),
    ],
)
def test_only_a_typo_or_impossible_tag_of_a_well_known_image_is_not_found(image: str, absence: str | None) -> None:
    assert absence_of(image) == absence
    assert is_mistaken_well_known_image(image) == (absence is not None)


def test_a_placeholder_is_no_mistaken_well_known_image() -> None:
    placeholders = "controller:latest my-image fake/app grafana redis1 registry.invalid/app team/app:wrong-tag"
    assert [image for image in placeholders.split() if is_mistaken_well_known_image(image)] == []


def test_publishing_makes_any_name_exist() -> None:
    registries = make_registries("plausible", strict_images=True)
    with pytest.raises(Refusal, match="no-repository"):
        registries.look_up("ngnix:1")
    registries.publish("ngnix:1")
    assert registries.look_up("ngnix:1").name == "docker.io/library/ngnix:1"
    assert list(registries.refused) == ["ngnix:1"]


def test_the_publishers_of_tutorials_have_only_their_real_tags() -> None:
    missing = """gcr.io/k8s-minikube/kubernetes-bootcamp:v10 gcr.io/k8s-minikube/kubernetes-bootcamp:v11
    registry.k8s.io/minikube/kubernetes-bootcamp:v11
    gcr.io/k8s-minikube/storage-provisioner:v99 registry.k8s.io/fluentd-elasticsearch:v10 nginx:sometag"""
    real = """gcr.io/k8s-minikube/kubernetes-bootcamp:v1 gcr.io/k8s-minikube/kubernetes-bootcamp:v2
    registry.k8s.io/minikube/kubernetes-bootcamp:v2 gcr.io/k8s-minikube/storage-provisioner:v5
    gcr.io/k8s-minikube/storage-provisioner:v1.8.1 gcr.io/k8s-minikube/busybox gcr.io/k8s-minikube/busybox:1.28.4-glibc
    gcr.io/k8s-minikube/gvisor-addon:2 gcr.io/k8s-minikube/kicbase:v0.0.50 gcr.io/google_containers/echoserver:1.4
    gcr.io/google_containers/redis:v1 gcr.io/google_samples/gb-redisslave:v1 gcr.io/google_samples/gb-frontend:v4
    gcr.io/kubernetes-e2e-test-images/echoserver:2.2 gcr.io/google_containers/kube-state-metrics:v0.5.0
    gcr.io/google-containers/fluentd-elasticsearch:v2.4.0 registry.k8s.io/fluentd-elasticsearch:v2.4.0
    k8s.gcr.io/fluentd-elasticsearch:v2.0.4 registry.k8s.io/fluentd-elasticsearch:1.20"""
    assert [image for image in missing.split() if absence_of(image) != "no-tag"] == []
    assert [image for image in real.split() if absence_of(image)] == []
