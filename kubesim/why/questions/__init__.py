"""The questions that `kubesim why` answers: about an object, a symptom, a refusal or whole namespaces."""
