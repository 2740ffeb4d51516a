# The tests in tests/UserSuite, as a user runs them: from the packages, outside of the checkout, and with the default
# settings of .NET. These functions use the variables of installed.

build_user_suite() {
  cp -r "$checkout/tests/UserSuite" . && mv UserSuite/UserSuite.csproj{.in,} &&
    "${elsewhere[@]}" dotnet build UserSuite -v quiet -p:RunAnalyzers=false "-p:Paxi=$version" \
      "-p:Akka=$(pinned AkkaVersion)" "-p:TestSdk=$(pinned Microsoft.NET.Test.Sdk)" "-p:Xunit=$(pinned xunit)" \
      "-p:Runner=$(pinned xunit.runner.visualstudio)"
}

run_user_suite() { # run_user_suite NAME: the empty environment keeps out the JIT settings of .ci/run
  timed "$1" into "$folder/suite.log" limited 10 env -i -C "$folder" "PATH=$PATH" "HOME=$HOME" \
    DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 VSTEST_CONNECTION_TIMEOUT=600 \
    dotnet test UserSuite/bin/Debug/net11.0/UserSuite.dll
  count_tests "$1" $? "$folder/suite.log"
}
