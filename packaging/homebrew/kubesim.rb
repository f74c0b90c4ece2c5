# For a tap of one's own: `brew install --HEAD OWNER/TAP/kubesim`. A release adds `url` and `sha256` of its archive.
class Kubesim < Formula
  desc "Educational simulator of the Kubernetes control plane"
  homepage "https://github.com/OWNER/kubesim"
  license "Apache-2.0"
  head "https://github.com/OWNER/kubesim.git", branch: "main"

  depends_on "python@3.15"

  def install
    system "python3.15", "-m", "venv", libexec
    system libexec/"bin/pip", "install", "--require-hashes", "-r", "requirements/run.txt"
    system libexec/"bin/pip", "install", "--no-deps", "--no-build-isolation", "."
    bin.install_symlink libexec/"bin/kubesim"
    generate_completions_from_executable(bin/"kubesim", "completion")
  end

  test do
    system bin/"kubesim", "run", "node-failure", "--quiet", "--no-ask"
  end
end
