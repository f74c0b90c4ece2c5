kubectl create namespace tower
sleep 30
echo done > ~/prepared
