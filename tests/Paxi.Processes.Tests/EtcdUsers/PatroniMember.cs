using System.Text.RegularExpressions;
using Paxi.TestKit.Ports;
using Paxi.Tests;

namespace Paxi.Processes.Tests.EtcdUsers;

/// <summary>A PostgreSQL server under the installed Patroni, on loopback and in a temporary directory.</summary>
internal sealed class PatroniMember(string name, IEnumerable<string> endpoints) : IAsyncDisposable
{
    public const int LoopSeconds = 1;
    public const int LeaseSeconds = 20;

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-patroni-").FullName;
    private readonly int[] _ports = FreePorts.Take(2);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private ExternalProgram? _patroni;

    public string Log => _patroni!.Output;

    private string Data => Path.Combine(_directory, "data");

    public async Task StartAsync()
    {
        var (rest, sql) = ($"127.0.0.1:{_ports[0]}", $"127.0.0.1:{_ports[1]}");
        await File.WriteAllTextAsync(Path.Combine(_directory, "patroni.yml"), $"""
            scope: paxi-test
            name: {name}
            etcd3:
              hosts: {string.Join(',', endpoints.Select(static url => new Uri(url).Authority))}
            restapi:
              listen: {rest}
              connect_address: {rest}
            watchdog:
              mode: "off"
            bootstrap:
              dcs:
                ttl: {LeaseSeconds}
                loop_wait: {LoopSeconds}
                retry_timeout: {(LeaseSeconds - LoopSeconds) / 2}
              initdb: [no-sync, auth: trust, locale: C]
            postgresql:
              listen: {sql}
              connect_address: {sql}
              data_dir: {Data}
              pgpass: {_directory}/pgpass
              basebackup: [no-sync, checkpoint: fast]
              authentication:
                superuser:
                  username: postgres
                replication:
                  username: standby
              parameters:
                unix_socket_directories: {_directory}
                fsync: "off"
            """);
        if (Environment.IsPrivilegedProcess)
        {
            await ExternalProgram.RunAsync("chown", "-R", "postgres", _directory);
        }

        _patroni = Run("patroni", "patroni.yml");
    }

    /// <param name="role"><c>primary</c> or <c>replica</c>.</param>
    public Task UntilRoleAsync(string role) => _patroni!.UntilAsync($"{name} is a {role}", async () =>
        await _http.GetStringAsync(new Uri($"http://127.0.0.1:{_ports[0]}/{role}")) != "");

    /// <summary>Waits until Patroni has updated its leader key this many more times.</summary>
    public Task UntilRenewedAsync(int times)
    {
        var goal = Renewals() + times;
        return _patroni!.UntilAsync($"{name} has renewed its lock", () => Task.FromResult(Renewals() >= goal));

        int Renewals() => Regex.Count(Log, "the leader with the lock");
    }

    /// <summary>Repeats a statement until it prints that result.</summary>
    public Task UntilResultAsync(string statement, string result) => _patroni!.UntilAsync(statement, async () =>
    {
        await using var psql = new ExternalProgram(
            "psql", "-XAt", "-h", "127.0.0.1", "-p", $"{_ports[1]}", "-U", "postgres", "-c", statement);
        return await psql.ExitStatusAsync() == 0 && psql.Output == result;
    });

    /// <summary>Ends both programs at once, as the loss of the machine would.</summary>
    public async Task KillAsync()
    {
        if (_patroni is not null)
        {
            await _patroni.DisposeAsync();
            _patroni = null;

            // PostgreSQL has detached itself from Patroni.
            await using var stop = Run("pg_ctl", "stop", "--mode=immediate", $"--pgdata={Data}");
            await stop.ExitStatusAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private ExternalProgram Run(params string[] command) => PostgresServer.Run(_directory, command);
}
