thread: https://github.com/n8n-io/n8n/issues/8650
question: Why does n8n crash with a RangeError for its port?
ask: deploy/n8n
answer: The Service n8n injects N8N_PORT=tcp://IP:PORT, which the application reads as its port; set N8N_PORT, rename the
  Service or disable service links.
must:
- RangeError
- N8N_PORT=tcp://
