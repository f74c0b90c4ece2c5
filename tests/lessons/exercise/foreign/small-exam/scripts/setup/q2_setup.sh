#!/bin/bash
kubectl create namespace museum
kubectl create deployment tickets -n museum --image=nginx:1.27
