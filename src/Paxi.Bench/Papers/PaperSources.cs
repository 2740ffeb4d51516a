namespace Paxi.Bench.Papers;

/// <summary>The sources of rows. A row adds a figure or table only when it uses values from there.</summary>
internal static class PaperSources
{
    public const string WPaxos = "WPaxos, TPDS 2020";
    public const string WPaxosPreprint = "WPaxos, arXiv v2 (2017)";
    public const string EPaxos = "EPaxos, SOSP 2013";
    public const string EPaxosRevisited = "EPaxos Revisited, NSDI 2021";
    public const string SDPaxos = "SDPaxos, SoCC 2018";
    public const string Craq = "CRAQ, ATC 2009";

    /// <summary>The formulas and parameters of the authors' scripts, not the text of the SIGMOD 2019 paper.</summary>
    public const string PaxiModel = "model of Paxi's authors";

    /// <summary>A formula or an expectation of this project that no paper is cited for.</summary>
    public const string Own = "our model";
}
