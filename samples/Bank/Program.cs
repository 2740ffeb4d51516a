using System.Text;
using Banking;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;

await using (var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("paxos"), () => new Bank()))
{
    var left = await replica.Client.InvokeAsync("transfer ann bob 30"u8.ToArray());
    Console.WriteLine($"ann has {Encoding.UTF8.GetString(left.Span)}");
}

string[] accounts = ["ann", "bob", "cy"];
for (var seed = 1UL; seed <= 6; seed++)
{
    var report = SimulationRun.Run(ProtocolList.Find(seed % 2 == 0 ? "wpaxos" : "paxos"), new RunOptions
    {
        Seed = seed,
        Zones = 3,
        Nodes = 1,
        Operations = 200,
        StateMachine = () => new Bank(),
        UpgradeFrom = () => new Bank(version: 1),
        Commands = random => Encoding.UTF8.GetBytes(random.Next(4) switch
        {
            0 => $"balance {accounts[random.Next(3)]}",
            1 => $"sweep {accounts[random.Next(3)]} {accounts[random.Next(3)]}",
            _ => $"transfer {accounts[random.Next(3)]} {accounts[random.Next(3)]} {random.Next(1, 80)}",
        }),
        Invariant = state => ((Bank)state).Surplus == 0 ? null : "money was made or lost",
    });
    Console.WriteLine($"seed {seed}: {(report.Passed ? "passed" : report.Violation?.ToString() ?? report.Undecided)}");
}
